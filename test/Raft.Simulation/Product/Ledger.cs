using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using Raft.TestKit.Journal;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>The state of a <see cref="Ledger"/>.</summary>
/// <param name="Lists">Each key's writes.</param>
/// <param name="Revision">The revision of the last command.</param>
/// <param name="DueAt">The log time of the pending timer; null if there is none.</param>
/// <param name="Divergence">The ID of the last fault that changed the state; 0 if it is correct.</param>
internal sealed record LedgerState(ImmutableSortedDictionary<string, long[]> Lists, long Revision, long? DueAt, long Divergence)
{
    public static readonly LedgerState Empty = new(ImmutableSortedDictionary<string, long[]>.Empty, 0, null, 0);

    /// <summary>The number of <see cref="Ledger.NewCommand"/>s, which only the newer format of the state has.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int NewCommands { get; init; }

    public bool IsEncodedIn(List<byte[]> blocks) =>
        blocks is [var only] && only.AsSpan().EndsWith(JsonSerializer.SerializeToUtf8Bytes(this));
}

/// <summary>The result of a query of a <see cref="Ledger"/>.</summary>
internal sealed record LedgerPage(long[] List, long Revision, bool HasTimer, long Divergence);

/// <summary>
/// An application's own state machine. A command appends a number to a key's list, and starts a timer unless one is pending.
/// </summary>
internal class Ledger(LedgerService service, Replica? replica, SeededRandom random)
    : IStateMachine, ITimedStateMachine, IVersionedStateMachine, ILevelRule
{
    /// <summary>A command that throws.</summary>
    public const string PoisonCommand = "poison";

    /// <summary>A command of <see cref="LibraryUpgrade.Next"/>. To an earlier release it is a tick of the timer.</summary>
    public const string NewCommand = "new";

    public static readonly TimeSpan TimerDelay = TimeSpan.FromSeconds(12);

    private readonly int _supportedLevel = replica is null ? LibraryUpgrade.Next : service.Cluster.Library.LevelOf(replica.Id);

    public int SupportedVersion { get; } = replica?.Server.SupportedVersion ?? int.MaxValue;

    public TimedCommand? Next => State.DueAt is { } dueAt ? new TimedCommand(dueAt, new byte[1]) : null;

    public LedgerState State { get; protected set; } = LedgerState.Empty;

    public HashSet<IStateMachineSnapshot> OpenViews { get; } = [];

    public int LevelOf(object command) =>
        command is NewCommand && _supportedLevel == LibraryUpgrade.Next ? LibraryUpgrade.Next : GroupLevel.First;

    public object? Apply(in Command command)
    {
        if (command.Value is PoisonCommand)
        {
            throw new SimulatedFaultException("a simulated bug in a command");
        }

        CheckClock(command);
        service.Spikes.Run(replica, command.Value);
        State = State with { Revision = command.Revision, Divergence = replica?.Divergence?.Id ?? State.Divergence };
        service.OnHeld(replica, State.Divergence);
        service.Cluster.Library.CheckCommand(replica, _supportedLevel, command);
        if (State.NewCommands > 0 && command.Level < LibraryUpgrade.Next)
        {
            service.Cluster.Report($"a state has the newer format below its level; {service.Name} {replica}");
        }

        if (command is { Value: NewCommand, Level: LibraryUpgrade.Next })
        {
            State = State with { NewCommands = State.NewCommands + 1 };
            return State.NewCommands;
        }

        if ((command.Value as string)?.Split(' ') is not [var key, var write])
        {
            State = State with { DueAt = State.DueAt <= command.LogTime ? null : State.DueAt };
            return null;
        }

        var number = long.Parse(write, CultureInfo.InvariantCulture);
        var isRewritten = replica?.Rewrite is ({ } before, var journal) && journal == replica.Disk.Durable.Journal
            && command.Term <= before.Term && command.Timestamp < before.Timestamp;
        State = State with
        {
            Lists = State.Lists.SetItem(key, [.. ListOf(key), isRewritten ? -number : number]),
            DueAt = State.DueAt ?? command.LogTime + (long)TimerDelay.TotalMilliseconds,
        };
        service.Order.OnAppended(key, Array.ConvertAll(ListOf(key), Math.Abs));
        replica?.MayHitDamage(0.05);

        // Sessions retain results, so a diverged result would outlive a restore of the state.
        return JsonSerializer.Serialize(PageOf(key) with { Divergence = 0 });
    }

    public object? Query(object query)
    {
        replica?.Group.OnServed(replica, "a query");
        replica?.MayHitDamage(0.3);
        return JsonSerializer.Serialize(PageOf(service.Bursts.Run(replica, (string)query)));
    }

    public IStateMachineSnapshot TakeSnapshot()
    {
        if (State.Divergence != 0 && replica is not null)
        {
            replica.DivergedViewAt = service.Cluster.Now;
        }

        replica?.MayFailView();

        // The padding differs between replicas, so that chunks of their snapshots cannot be combined.
        var view = new View(State, State.Revision == 0 ? 0 : random.Next(200), service.Encoding, replica, this);
        OpenViews.Add(view);
        return view;
    }

    public virtual IStateMachineRestore BeginRestore() => new StreamRestore(stream =>
    {
        replica?.MayHitDamage(0.3);
        var state = stream.ReadByte() == service.Encoding
            ? JsonSerializer.Deserialize<LedgerState>(stream)!
            : throw new InvalidDataException("the snapshot has another release's encoding");
        if (state.NewCommands > 0 && _supportedLevel < LibraryUpgrade.Next)
        {
            service.Cluster.Report($"the previous release loaded a state in the newer format; {service.Name} {replica}");
        }

        return () =>
        {
            State = state;
            service.OnHeld(replica, state.Divergence);
        };
    });

    private long[] ListOf(string key) => State.Lists.GetValueOrDefault(key, []);

    private LedgerPage PageOf(string key) => new(ListOf(key), State.Revision, State.DueAt is not null, State.Divergence);

    private void CheckClock(in Command command)
    {
        if (command.Revision <= State.Revision)
        {
            service.Cluster.Report($"a revision did not increase; {service.Name} {command.Revision} after {State.Revision}");
        }

        if (State.DueAt - command.LogTime > TimerDelay.TotalMilliseconds)
        {
            service.Cluster.Report($"log time went back, so a timer is late; {service.Name} {State.DueAt} at {command.LogTime}");
        }
    }

    private sealed class View(LedgerState state, int padding, byte encoding, Replica? replica, Ledger owner) : ICanonicalSnapshot
    {
        private static readonly byte[] EmptyBytes = JsonSerializer.SerializeToUtf8Bytes(LedgerState.Empty);

        public string Format =>
            replica is { RewritesFormat: true } && state.Lists.Values.Any(static list => list.Any(static write => write < 0))
                ? "changed"
                : string.Empty;

        private byte[] Bytes => state.Revision == 0 ? EmptyBytes : JsonSerializer.SerializeToUtf8Bytes(state);

        public IEnumerable<ReadOnlyMemory<byte>> Blocks()
        {
            replica?.MayHitDamage(1);
            replica?.MayFailRead();
            if (replica?.Group.Service is LedgerService ledger && ledger.IsUnstorable(replica))
            {
                throw new NotSupportedException("a member has no serializer");
            }

            yield return (byte[])[encoding, .. Enumerable.Repeat((byte)' ', padding), .. Bytes];
        }

        // Like a stored hash, this finds no damage.
        public IEnumerable<ReadOnlyMemory<byte>> CanonicalBlocks() => [Bytes];

        public void Dispose()
        {
            owner.OpenViews.Remove(this);
            replica?.MayFailCallback();
        }
    }
}

/// <summary>An unrelated state machine whose snapshots a <see cref="Ledger"/> happens to be able to read.</summary>
internal sealed class Notebook(LedgerService service, Replica? replica, SeededRandom random) : Ledger(service, replica, random);

/// <summary>A <see cref="DurableLedger"/> of no replica, which tries a restore or reads a backup.</summary>
internal sealed class DetachedLedger(LedgerService service, SeededRandom random)
    : Ledger(service, null, random), IDurableStateMachine
{
    public ReadOnlyMemory<byte> Open(string directory) => default;

    public void Commit(ReadOnlyMemory<byte> bookmark)
    {
        // It is never opened again.
    }

    public void Sync()
    {
        // It is never opened again.
    }

    public void Dispose()
    {
        // It has no files.
    }
}

/// <summary>A <see cref="Ledger"/> with its state on a simulated disk.</summary>
internal sealed class DurableLedger(LedgerService service, Replica replica, SeededRandom random)
    : Ledger(service, replica, random), IDurableStateMachine
{
    private readonly Replica _replica = replica;
    private bool _isHalfRestored;

    public ReadOnlyMemory<byte> Open(string directory)
    {
        var commit = _replica.Open();
        State = commit?.Content as LedgerState ?? LedgerState.Empty;
        return commit?.Bookmark ?? default;
    }

    // Like a database, it clears the state in the open transaction, and only the returned restore would roll that back.
    public override IStateMachineRestore BeginRestore()
    {
        RequireIntact();
        _isHalfRestored = true;
        _replica.MayFailCallback();
        _isHalfRestored = false;
        return base.BeginRestore();
    }

    public ReadOnlyMemory<byte> Mark()
    {
        _replica.MayFailCallback();
        return default;
    }

    public void Commit(ReadOnlyMemory<byte> bookmark)
    {
        RequireIntact();
        _replica.Commit(bookmark, State);
    }

    public void Sync() => _replica.Sync();

    public bool EraseDeleted() => true;

    public IEnumerable<long> Scrub() => _replica.Scrub();

    public void Dispose()
    {
        // The simulated disk has no handles.
    }

    private void RequireIntact()
    {
        if (_isHalfRestored)
        {
            _replica.Cluster.Report($"a state was used after a restore had failed to begin; {_replica.Group.Name} {_replica.Id}");
        }
    }
}
