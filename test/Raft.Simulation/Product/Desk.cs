using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>Appends a number to a key's list.</summary>
internal sealed record AppendWrite(string Key, long Write) : IRaftCommand<Receipt>;

/// <summary>The same with a label. The first release lacks it.</summary>
internal sealed record AppendLabelled(string Key, long Write, string Label) : IRaftCommand<Receipt>;

internal sealed record GetWrites(string Key) : IRaftQuery<long[]>;

/// <summary>Reads a key's list, and compares the index with the table.</summary>
internal sealed record Audit(string Key) : IRaftQuery<long[]>;

/// <summary>The second type of message. It is so large that a few fill the outbox.</summary>
internal sealed record Memo(string Key, long Write, bool IsReply)
{
    public string Padding { get; init; } = new('x', 1500);

    public static bool IsSentBy(long write) => write % 6 == 0;
}

/// <summary>The command with which a memo's handler records its result. It sends another memo.</summary>
internal sealed record ReplyToMemo(string Key, long Write) : IRaftCommand;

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

/// <summary>A smaller record of a <see cref="Card"/>.</summary>
internal sealed record Seated(int Seat);

/// <summary>The data that all releases store for a key: its writes, and its pending timers.</summary>
internal class Folder
{
    public List<long> Writes { get; init; } = [];

    public List<Reminder> Timers { get; init; } = [];

    /// <summary>A copy of the label, which the releases store in different ways or not at all.</summary>
    public string? ExpectedLabel { get; set; }
}

internal sealed class Drawer<TFolder>
    where TFolder : Folder
{
    public Table<string, TFolder> Folders { get; } = new();

    public Table<(string Key, int Number), Card> Cards { get; } = new();

    public Table<string, Permit> Permits { get; } = new();

    public Table<(string, int), Purse> Purses { get; } = new();

    public Table<(string, long), Reading> Readings { get; } = new();

    public long LastTicket { get; set; }
}

/// <summary>
/// A typed state machine whose handlers are random, and throw before or after their writes. Each write is sent through the
/// outbox. Some change a timer.
/// </summary>
internal abstract class Desk<TFolder> : TypedStateMachine<Drawer<TFolder>>
    where TFolder : Folder, new()
{
    private const int Colors = 4;
    private const int CardsPerKey = 16;
    private const int Seats = 200;

    private readonly TypedService _service;
    private readonly TableIndex<int, (string Key, int Number), Card>? _byColor;
    private readonly int _release;

    protected Desk(TypedService service, int release, Defect defect)
    {
        _service = service;
        _release = release;
        Command<AppendWrite, Receipt>((append, context) => Append(append.Key, append.Write, context));
        Command<ReplyToMemo>(static (reply, context) =>
            context.Send(new Memo(reply.Key, reply.Write, IsReply: true), orderingKey: $"{reply.Write}"));
        Query<GetWrites, long[]>(query => [.. State.Folders.GetValueOrDefault(query.Key)?.Writes ?? []]);
        Query<Audit, long[]>(OnAudit);
        Command<SetPermit>(set => OnSetPermit(set, defect));
        DeclarePermits(defect);
        DeclarePayments();
        DeclareReadings();
        if (release > 0)
        {
            Index(static drawer => drawer.Cards, "seat", static card => card.Seat, unique: HasUniqueSeats);
            _byColor = release == 1
                ? Index(static drawer => drawer.Cards, "color", static card => card.Color)
                : Index(static drawer => drawer.Cards, "color", static card => -card.Color);
        }
    }

    protected SeededRandom Random => _service.HandlerRandom;

    private bool HasUniqueSeats => _release > 0;

    protected override void OnEpochStarted(Epoch epoch) => State.LastTicket = epoch.ContinueAfter(State.LastTicket);

    protected Receipt Append(string key, long write, CommandContext context)
    {
        MayThrow(0.03);
        State.Folders.TryAdd(key, new TFolder());
        var folder = State.Folders[key];
        folder.Writes.Add(write);
        long[] list = [.. folder.Writes];
        Announce(key, list, context);
        if (Memo.IsSentBy(write))
        {
            context.Send(new Memo(key, write, IsReply: false), orderingKey: $"{write}");
        }

        _service.Effects.OnWritten(write);
        RemindersOf(key, context).OnWrite(write);
        var takesUsedSeat = ChangeCard((key, Random.Next(CardsPerKey)));
        if (Random.Chance(0.2))
        {
            CompareIndexWithTable();
        }

        State.LastTicket += 1 + _release;
        MayThrow(0.07);
        return new Receipt(key, list, context.TransactionNumber, State.LastTicket, _service.NextRun(), takesUsedSeat);
    }

    protected void OnRing(string key, long write, long run, CommandContext context)
    {
        var effects = _service.Effects;
        effects.OnHandling(effects.Evaluating, EffectKinds.Timers, write, $"{write} of run {run}");
        RemindersOf(key, context).OnRing(write, run);

        // Some timers fail until they are parked.
        MayThrow(run % 12 == 0 ? 1 : 0.1);
    }

    protected abstract void Announce(string key, long[] list, CommandContext context);

    protected abstract IRaftCommand NewRing(string key, long write, long run);

    private static Permit RequireGradeOtherThan(int grade, Permit permit) =>
        permit.Grade == grade ? throw new ArithmeticException($"a permit has the grade {grade}") : permit;

    private static void CompareAggregateWithScan<TOrder>(RowRange<TOrder, (string Key, int Number), Card> cards)
    {
        var seats = cards.As<Seated>().AggregateInParallel(
            static part => part.Select(static card => (card.Key, card.Value.Seat)).ToList(),
            static (all, next) => [.. all, .. next]);
        HandlerCheck.Require(
            seats.SequenceEqual(cards.Select(static card => (card.Key, card.Value.Seat))), "an aggregate has seen other rows");
    }

    private void DeclarePermits(Defect defect)
    {
        if (defect == Defect.FailingIndex)
        {
            Index(static all => all.Permits, "grade", static permit => RequireGradeOtherThan(Permit.Unindexable, permit).Grade);
        }

        if (defect == Defect.Retyped)
        {
            Migrate(
                static all => all.Permits,
                version: _release == 2 ? 2 : 1,
                up: static (RetypedPermit old) => new Permit(old.Grade.Length),
                down: static permit => new RetypedPermit(new string('*', permit.Grade)));
        }
        else if (_release == 2)
        {
            Migrate(
                static all => all.Permits,
                version: 2,
                up: static (Permit old) => RequireGradeOtherThan(Permit.Unconvertible, old),
                down: static permit => permit);
        }
    }

    /// <summary>The releases agree on a purse's lowest tags, so that only its later entries need corrections.</summary>
    private void DeclarePayments()
    {
        var byTag = IndexMany(static all => all.Purses, "tags", TagsOf);
        Command<MakePayment, long>((payment, context) =>
        {
            var run = _service.Payments.OnPayment(payment, State.Purses, context);
            var expected = State.Purses.SelectMany(row => TagsOf(row.Value).Distinct().Select(tag => (tag, row.Key)))
                .OrderBy(static entry => entry.tag)
                .Select(static entry => entry.Key);
            HandlerCheck.Require(byTag.Keys.SequenceEqual(expected), "an index of several values returned other rows");
            MayThrow(0.1);
            return run;
        });

        IEnumerable<int> TagsOf(Purse purse) => purse.Tags.Concat(Enumerable.Range(10, _release));
    }

    private void DeclareReadings()
    {
        var byMeasure = Index(static all => all.Readings, "measure", static reading => Readings.MeasureOf(reading));
        Query<GetSequence, long>(query => Readings.GetSequence(State.Readings, query.Key));
        Command<TakeReadings>(take => _service.Readings.OnCommand(take.Key, State.Readings, byMeasure));
    }

    private void OnSetPermit(SetPermit set, Defect defect)
    {
        if (defect != Defect.Retyped || _service.Unfit.ArePermitsKnown)
        {
            var permit = new Permit(set.Grade);
            State.Permits[set.Key] = _release == 2 ? RequireGradeOtherThan(Permit.Unconvertible, permit) : permit;
        }

        if (set.IsRepair)
        {
            var duplicates = State.Cards.GroupBy(static card => card.Value.Seat).SelectMany(static same => same.Skip(1));
            duplicates.ToList().ForEach(card => State.Cards.Remove(card.Key));
        }
    }

    private long[] OnAudit(Audit audit)
    {
        for (var color = 0; color < Colors; color++)
        {
            CompareIndexWithTable(color);
        }

        CompareAggregateWithScan(State.Cards.Reverse());
        if (_byColor is not null)
        {
            CompareAggregateWithScan(_byColor);
        }

        return [.. State.Folders.GetValueOrDefault(audit.Key)?.Writes ?? []];
    }

    private void MayThrow(double rate)
    {
        if (!_service.Cluster.IsHealed && Random.Chance(rate))
        {
            throw new ArithmeticException($"a simulated bug in run {_service.NextRun()}");
        }
    }

    private Reminders RemindersOf(string key, CommandContext context) =>
        new(_service, State.Folders[key].Timers, context, reminder => NewRing(key, reminder.Write, reminder.Run));

    /// <summary>Changes a card once or several times, and returns whether the outcome violates the unique index.</summary>
    private bool ChangeCard((string Key, int Number) id)
    {
        var seatBefore = State.Cards.GetValueOrDefault(id)?.Seat;
        var usedSeats = State.Cards.Where(other => other.Key != id).Select(static other => other.Value.Seat).ToArray();
        ReplaceCard(id, usedSeats, mayCollide: false);
        while (Random.Chance(0.15))
        {
            // Reading an index saves the changed rows in the middle of the transaction.
            CompareIndexWithTable();
            ReplaceCard(id, usedSeats, mayCollide: false);
        }

        // Few writes fall into the build of the unique index, so all of those collide. The final checks expect success.
        var isBuilding = HasUniqueSeats && Rows.Check?.HasCorrections == true;
        if (!_service.Cluster.IsHealed && (Random.Chance(0.1) || (isBuilding && seatBefore is not null)))
        {
            ReplaceCard(id, usedSeats, mayCollide: true);
        }

        return HasUniqueSeats && State.Cards.GetValueOrDefault(id)?.Seat is { } seat && seat != seatBefore
            && usedSeats.Contains(seat);
    }

    private void ReplaceCard((string Key, int Number) id, int[] usedSeats, bool mayCollide)
    {
        if (Random.Chance(0.2))
        {
            State.Cards.Remove(id);
            return;
        }

        int[] seats = mayCollide && usedSeats.Length > 0 ? usedSeats : [.. Enumerable.Range(0, Seats).Except(usedSeats)];
        State.Cards[id] = new Card(Random.Next(Colors), Random.Pick(seats), _service.Padding);
    }

    private void CompareIndexWithTable() => CompareIndexWithTable(Random.Next(Colors));

    private void CompareIndexWithTable(int color)
    {
        var cards = State.Cards.Reverse().ToList();
        var expected = cards.Where(card => card.Value.Color == color).Select(static card => card.Key).Reverse();
        HandlerCheck.Require(cards.Count == State.Cards.Count, "a table's count is wrong");
        HandlerCheck.Require(
            _byColor?[_release == 1 ? color : -color].Keys.SequenceEqual(expected) != false, "an index returned other rows");
    }
}
