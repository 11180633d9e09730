using System.Diagnostics;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>Appends a number to a key's list.</summary>
internal sealed record AppendWrite(string Key, long Write) : ICommand<Receipt>;

/// <summary>The same with a label. The first release lacks it.</summary>
internal sealed record AppendLabelled(string Key, long Write, string Label) : ICommand<Receipt>;

internal sealed record GetWrites(string Key) : IQuery<long[]>;

/// <summary>The result of a write.</summary>
/// <param name="Key">The write's key.</param>
/// <param name="Writes">The key's list.</param>
/// <param name="Number">The transaction's number.</param>
/// <param name="Ticket">The application's own counter, which it continues in each epoch.</param>
/// <param name="Run">Identifies the run of the handler, so the result of a discarded run differs.</param>
/// <param name="TakesUsedSeat">Whether the handler has violated the unique index, so that this must never be committed.</param>
internal sealed record Receipt(string Key, long[] Writes, long Number, long Ticket, long Run, bool TakesUsedSeat);

/// <summary>A row that handlers change at random. The releases index it in different ways.</summary>
internal sealed record Card(int Color, int Seat, string Padding);

/// <summary>What all releases store for a key: its writes, and those whose timers are pending.</summary>
internal class Folder
{
    public List<long> Writes { get; init; } = [];

    public List<long> Timers { get; init; } = [];

    /// <summary>A copy of the label, which the releases store in different ways or not at all.</summary>
    public string? ExpectedLabel { get; set; }
}

internal sealed class Drawer<TFolder>
    where TFolder : Folder
{
    public Table<string, TFolder> Folders { get; } = new();

    public Table<(string Key, int Number), Card> Cards { get; } = new();

    public long LastTicket { get; set; }
}

/// <summary>
/// A typed state machine whose handlers are random, and throw before or after their writes. Each write is sent through the
/// outbox. Some start a timer, and some cancel one.
/// </summary>
internal abstract class Desk<TFolder> : StateMachine<Drawer<TFolder>>
    where TFolder : Folder, new()
{
    private const int Colors = 4;
    private const int CardsPerKey = 16;
    private const int Seats = 200;

    private readonly TypedService _service;
    private readonly TableIndex<int, (string Key, int Number), Card>? _byColor;
    private readonly int _release;

    protected Desk(TypedService service, int release)
    {
        _service = service;
        _release = release;
        Command<AppendWrite, Receipt>((append, context) => Append(append.Key, append.Write, context));
        Query<GetWrites, long[]>(query => [.. State.Folders.GetValueOrDefault(query.Key)?.Writes ?? []]);
        if (release > 0)
        {
            Index(static drawer => drawer.Cards, "seat", static card => card.Seat, unique: true);
            _byColor = release == 1
                ? Index(static drawer => drawer.Cards, "color", static card => card.Color)
                : Index(static drawer => drawer.Cards, "color", static card => -card.Color);
        }
    }

    protected SeededRandom Random => _service.HandlerRandom;

    protected override void OnEpochStarted(Epoch epoch) => State.LastTicket = epoch.ContinueAfter(State.LastTicket);

    protected Receipt Append(string key, long write, CommandContext context)
    {
        MayThrow(0.03);
        State.Folders.TryAdd(key, new TFolder());
        var folder = State.Folders[key];
        folder.Writes.Add(write);
        long[] list = [.. folder.Writes];
        Announce(key, list, context);
        ChangeTimers(key, write, context);
        var takesUsedSeat = ChangeCard((key, Random.Next(CardsPerKey)));
        if (Random.Chance(0.2))
        {
            CompareIndexWithTable();
        }

        State.LastTicket += 1 + _release;
        MayThrow(0.07);
        return new Receipt(key, list, context.TransactionNumber, State.LastTicket, _service.NextRun(), takesUsedSeat);
    }

    protected void OnRing(string key, long write, TimeSpan logTime, DateTimeOffset time, CommandContext context)
    {
        Require(State.Folders[key].Timers.Remove(write), $"a timer fired twice, or after it was cancelled; {write} of {key}");
        Require(context.LogTime >= logTime && context.Timestamp >= time, $"a timer fired early; {write} of {key}");
        MayThrow(0.2);
    }

    protected abstract void Announce(string key, long[] list, CommandContext context);

    protected abstract ICommand NewRing(string key, long write, TimeSpan logTime, DateTimeOffset time);

    // A run may be discarded, so the violation counts only once its failure is applied.
    private static void Require(bool holds, string violation)
    {
        if (!holds)
        {
            throw new UnreachableException(violation);
        }
    }

    private void MayThrow(double rate)
    {
        if (!_service.Cluster.IsHealed && Random.Chance(rate))
        {
            throw new ArithmeticException($"a simulated bug in run {_service.NextRun()}");
        }
    }

    private void ChangeTimers(string key, long write, CommandContext context)
    {
        var timers = State.Folders[key].Timers;
        var delay = TimeSpan.FromMilliseconds(Random.Next(5000));
        switch (write % 4)
        {
            case 0:
                timers.Add(write);
                context.Schedule($"{write}", delay, NewRing(key, write, context.LogTime + delay, DateTimeOffset.MinValue));
                break;
            case 1:
                timers.Add(write);
                context.Schedule($"{write}", context.Timestamp + delay, NewRing(key, write, default, context.Timestamp + delay));
                break;
            case 2 when timers is [var oldest, ..]:
                timers.Remove(oldest);
                Require(context.Cancel($"{oldest}"), $"a pending timer was lost; {oldest} of {key}");
                break;
        }
    }

    /// <summary>Returns whether the change violates the unique index.</summary>
    private bool ChangeCard((string Key, int Number) id)
    {
        if (Random.Chance(0.2))
        {
            State.Cards.Remove(id);
            return false;
        }

        var card = new Card(Random.Next(Colors), Random.Next(Seats), _service.Padding);
        var takesUsedSeat = _release > 0 && State.Cards.GetValueOrDefault(id)?.Seat != card.Seat
            && State.Cards.Values.Any(other => other.Seat == card.Seat);
        if (takesUsedSeat && _service.Cluster.IsHealed)
        {
            // The final checks expect every write to succeed.
            return false;
        }

        State.Cards[id] = card;
        return takesUsedSeat;
    }

    private void CompareIndexWithTable()
    {
        var color = Random.Next(Colors);
        var cards = State.Cards.Reverse().ToList();
        var expected = cards.Where(card => card.Value.Color == color).Select(static card => card.Key).Reverse();
        Require(cards.Count == State.Cards.Count, "a table's count is wrong");
        Require(_byColor?[_release == 1 ? color : -color].Keys.SequenceEqual(expected) != false, "an index returned other rows");
    }
}
