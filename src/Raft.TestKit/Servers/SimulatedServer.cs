using Raft.Actors.Node;
using Raft.Actors.Storage.Log;
using Raft.Tables;
using Raft.TestKit.Journal;
using Raft.TestKit.World;

namespace Raft.TestKit.Servers;

/// <summary>A simulated server. Its clock, and its disk unless replaced, persist across incarnations.</summary>
internal sealed class SimulatedServer(ServerId id, double clockRate)
{
    // Commands take no virtual time, so each batch counts as this long toward raft.snapshots.threshold-apply-time.
    private static readonly TimeSpan SimulatedApplyTime = TimeSpan.FromMilliseconds(1);

    private readonly List<SimulatedDisk> _disks = [];

    public ServerId Id => id;

    /// <summary>The time that each handler or batch counts as in addition.</summary>
    public TimeSpan CommandTime { get; set; }

    /// <summary>The currently mounted disk.</summary>
    public SimulatedDisk Disk => _disks[^1];

    /// <summary>All disks that the server has ever had.</summary>
    public IEnumerable<SimulatedDisk> AllDisks => _disks;

    /// <summary>The number of disks that the server has had.</summary>
    public int Disks => _disks.Count;

    /// <summary>The previously mounted disk, if any.</summary>
    public SimulatedDisk? EarlierDisk => _disks.Count > 1 ? _disks[^2] : null;

    public double ClockRate => clockRate;

    public TimeSpan ClockOffset { get; set; }

    /// <summary>The current incarnation, or the last one if the server is down.</summary>
    public Incarnation? Incarnation { get; set; }

    public int IncarnationCount { get; set; }

    /// <summary>The command version that the state machine supports, starting with the next incarnation.</summary>
    public int SupportedVersion { get; set; }

    /// <summary>The current state machine, or the last one if the server is down.</summary>
    public IStateMachine? StateMachine { get; set; }

    /// <summary>
    /// Whether this server's state machine can apply poison commands, which make the state machines of other servers throw.
    /// </summary>
    public bool AppliesPoisonCommands { get; set; }

    /// <summary>The number of times that the server's address has changed.</summary>
    public int Moves { get; set; }

    /// <summary>The server's current address.</summary>
    public string Address => $"akka.tcp://raft@{id}:{4053 + Moves}";

    /// <summary>The server's current address, as an Akka address.</summary>
    public Address AkkaAddress => new("akka.tcp", "raft", id.Value, 4053 + Moves);

    public bool IsUp => Incarnation is { IsAlive: true };

    /// <summary>The virtual time before which the server must not be restarted.</summary>
    public long DownUntil { get; set; }

    /// <summary>
    /// The virtual time at which the current disk was mounted. The leader does not notice a lost disk immediately.
    /// </summary>
    public long MountedAt { get; private set; } = long.MinValue / 2;

    /// <summary>Starts the actors of a new incarnation.</summary>
    /// <param name="world">The simulation.</param>
    /// <param name="incarnation">The new incarnation.</param>
    /// <param name="environment">
    /// The node's environment. This method adds the parts that are common to all simulations.
    /// </param>
    public void Start(SimulatedWorld world, Incarnation incarnation, RaftEnvironment environment)
    {
        Incarnation = incarnation;
        world.Register(incarnation);
        JournalDisks.Of(world.System).Attach(incarnation, Disk);
        world.RecordEvent(incarnation, "starts");
        var identities = SeededRandom.Stream(world.Seed, $"{incarnation.Name} identities");
        var supervisor = world.System.ActorOf(
            RaftSupervisor.Props(environment with
            {
                Observer = node => incarnation.Node = node,
                Software = "simulated",
                Layer = WithReaders(environment),
                FixedBuild = environment.FixedBuild ?? "simulated",
                ApplyClock = () => incarnation.ApplyTime += SimulatedApplyTime + CommandTime,
                SkippedTime = () => world.Skipped,
                NewIdentity = () => new UInt128(identities.NextBits(), identities.NextBits()),
            }),
            incarnation.Name);
        world.Paths.Add(incarnation, supervisor.Path);
    }

    /// <summary>Crashes the server's process.</summary>
    public void Crash(SimulatedWorld world)
    {
        world.End(Incarnation!);
        Disk.OnCrash();
        world.Hints?.OnDisconnected(Address);
    }

    /// <summary>Returns the node's current state, or null while it is down or replaying its journal.</summary>
    public NodeObservation? Observe() =>
        Incarnation is { IsAlive: true, Node: { } node } && node.Observe() is { Role: not RaftRole.Recovering } observation
            ? observation
            : null;

    /// <summary>Returns an entry of this server's log, from its disk if it was evicted.</summary>
    public LogEntry ReadEntry(LogView log, long index) =>
        log.SlotAt(index).Entry ?? Disk.ReadEntry(log.SlotAt(index).SequenceNr, index);

    /// <summary>Mounts a disk, which may be one that the server had before.</summary>
    public void Mount(SimulatedDisk disk, long now)
    {
        MountedAt = now;
        _disks.Remove(disk);
        _disks.Add(disk);
    }

    /// <summary>
    /// Returns the disk, mounted or lost, that holds the journal with a given identity. Returns the current disk if the
    /// identity is empty.
    /// </summary>
    public SimulatedDisk? DiskOf(JournalIdentity journal) =>
        journal.IsNone ? Disk : _disks.Find(disk => disk.Durable.Journal == journal);

    /// <summary>Moves the server's wall clock forward or backward. Its monotonic clock is unaffected.</summary>
    public void StepClock(TimeSpan by)
    {
        ClockOffset += by;
        if (Incarnation is { } incarnation)
        {
            incarnation.ClockOffset = ClockOffset;
        }
    }

    /// <summary>The instances that run queries must not be taken for the server's <see cref="StateMachine"/>.</summary>
    private TypedLayer WithReaders(RaftEnvironment environment)
    {
        var layer = TypedLayer.Of(environment);
        return layer with { Queries = layer.Queries with { Factory = CreateReader } };

        IStateMachine CreateReader()
        {
            var current = StateMachine;
            var reader = environment.StateMachine();
            StateMachine = current;
            return reader;
        }
    }
}
