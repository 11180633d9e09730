using Raft.Actors.Settings;
using Raft.TestKit.Journal;
using Raft.TestKit.Network;
using Raft.TestKit.World;

namespace Raft.Simulation.Groups;

/// <summary>
/// The traits of one seed's world. Each seed draws its own mix, many of them extreme: a bug that needs slow disks, quick
/// restarts and no loss is never met where everything is always a little wrong (swarm testing).
/// </summary>
internal sealed record Swarm
{
    /// <summary>The seeds from here on keep their state on disk. So the number alone still tells a world.</summary>
    public const ulong FirstDurableSeed = 1_000_000_000_000_000;

    /// <summary>
    /// The seeds from here on compare their replicas, and the odd ones keep their state on disk. No state is corrupted, so every
    /// alarm is a false one. The lower seeds have no checks, which keeps their recorded traces.
    /// </summary>
    public const ulong FirstCheckedSeed = 4_000_000_000_000_000;

    public const string SnapshotPlugin = "akka.persistence.snapshot-store.simulated";

    private static readonly IntegritySettings NoChecks = new() { CheckInterval = TimeSpan.Zero, ScrubInterval = TimeSpan.Zero };

    /// <summary>Whether the state machines keep their state on disk.</summary>
    public bool IsDurable { get; init; }

    public int Servers { get; init; } = 3;

    /// <summary>How many of the servers do not vote.</summary>
    public int Nonvoters { get; init; }

    /// <summary>How many servers there are beside these, which know of no group until they are added.</summary>
    public int Spares { get; init; }

    public int AllServers => Servers + Spares;

    public RaftSettings Settings { get; init; } =
        new() { Group = CheckedGroup.Group, ServerId = CheckedGroup.IdOf(1), Integrity = NoChecks };

    public NetworkFaults Network { get; init; } = new();

    public DiskFaults Disk { get; init; } = new();

    /// <summary>How many of the kinds of faults befall the group. Where there are few, more is done between them.</summary>
    public double FaultKindRate { get; init; } = 0.5;

    /// <summary>Whether the journals are databases, in which a write that was given up may still be made.</summary>
    public bool WritesMayComeLate { get; init; }

    /// <summary>Whether servers come back with software that supports a later version of the commands.</summary>
    public bool IsUpgraded { get; init; }

    /// <summary>Whether the servers know of no group at first and begin one as those do that find one another.</summary>
    public bool IsFounded { get; init; }

    public ClientLoad Load { get; init; } = new();

    /// <summary>Whether a client reads by lease all the time, from every server that believes it leads.</summary>
    public bool HasLeaseReader { get; init; }

    public double ClockDrift { get; init; }

    public double QuickRestartRate { get; init; } = 0.5;

    public TimeSpan LongestDowntime { get; init; } = TimeSpan.FromSeconds(5);

    public TimeSpan LongestTurn { get; init; } = TimeSpan.FromMicroseconds(20);

    /// <summary>Whether all servers die and start once more when the clients want their last thing.</summary>
    public bool EndsWithPowerFailure { get; init; }

    /// <summary>A world without faults, in which everything must go well.</summary>
    public static Swarm Calm(int servers) => new() { Servers = servers };

    public static Swarm Draw(ulong seed)
    {
        var isDurable = seed < FirstCheckedSeed ? seed >= FirstDurableSeed : seed % 2 == 1;
        var swarm = WithRests(isDurable ? DrawDurable(seed) : DrawInMemory(seed), SeededRandom.Stream(seed, "rests"));
        return seed < FirstCheckedSeed
            ? swarm
            : swarm with { Settings = swarm.Settings with { Integrity = DrawIntegrity(SeededRandom.Stream(seed, "checks")) } };
    }

    /// <summary>Draws frequent checks and scrubs.</summary>
    public static IntegritySettings DrawIntegrity(SeededRandom random) => new()
    {
        CheckInterval = Milliseconds(random.Pick(100, 1000, 5000)),
        CheckDelay = Milliseconds(random.Pick(10, 500, 2000)),
        HashBytesPerSecond = random.Pick(1 << 20, 64 << 20),
        ScrubInterval = TimeSpan.FromSeconds(random.Pick(1, 5)),
    };

    /// <summary>
    /// In half of the seeds a group may rest, mostly at once. In half of these a few slow clients leave it time for that.
    /// </summary>
    private static Swarm WithRests(Swarm swarm, SeededRandom random)
    {
        var after = random.Chance(0.5) ? TimeSpan.Zero : Milliseconds(random.Pick(1, 1, 100, 2000));
        var resting = swarm with { Settings = swarm.Settings with { RestAfter = after } };
        return after == TimeSpan.Zero || random.Chance(0.5) ? resting : resting with
        {
            // Their sessions must outlast their pauses (seed 26122600119).
            Settings = resting.Settings with { Sessions = swarm.Settings.Sessions with { Timeout = TimeSpan.FromMinutes(10) } },
            HasLeaseReader = false,
            Load = swarm.Load with
            {
                Clients = random.Pick(1, 2),
                ThinkTime = TimeSpan.FromSeconds(random.Pick(1, 3)),
                SessionClients = Math.Min(swarm.Load.SessionClients, 1),
                Restores = false,
                LockClients = 0,
            },
        };
    }

    /// <summary>A state on disk is not restored by hand, and has little to show without snapshots.</summary>
    private static Swarm DrawDurable(ulong seed)
    {
        var (swarm, random) = (DrawInMemory(seed), SeededRandom.Stream(seed, "durable"));
        return swarm with
        {
            IsDurable = true,
            Load = swarm.Load with
            {
                Restores = false,
                LockClients = random.Chance(0.2) ? swarm.Load.LockClients : 0,
                EntityClients = SeededRandom.Stream(seed, "entities").Pick(1, 2, 3),
            },
            Settings = swarm.Settings with
            {
                Snapshots = swarm.Settings.Snapshots with { Plugin = SnapshotPlugin },
                StateMachineCommitInterval = Milliseconds(random.Pick(1, 100, 2000)),
            },
        };
    }

    private static Swarm DrawInMemory(ulong seed)
    {
        var random = SeededRandom.Stream(seed, "swarm");
        var servers = random.Pick(1, 2, 3, 3, 3, 3, 5, 5, 5, 4, 6, 7);
        var swarm = new Swarm
        {
            Servers = servers,
            Nonvoters = servers > 1 && random.Chance(0.15) ? 1 : 0,
            Spares = SeededRandom.Stream(seed, "spares").Pick(0, 0, 1, 2, 3),
            Settings = DrawSettings(random) with { Snapshots = DrawSnapshots(SeededRandom.Stream(seed, "snapshot settings")) },
            Network = new NetworkFaults { MaxDelay = Milliseconds(random.Pick(1, 3, 20, 100)) },
            Disk = new DiskFaults { WriteTime = Milliseconds(random.Pick(0.3, 3, 20, 80)) },
            Load = new ClientLoad
            {
                Clients = random.Pick(1, 3, 5, 8),
                Keys = random.Pick(1, 3, 5),
                ThinkTime = Milliseconds(random.Pick(20, 100, 300, 1000)),
                Patience = Milliseconds(random.Pick(500, 2000, 8000)),
                EndsWithReads = random.Chance(0.3),
                FollowsHintRate = random.Pick(0.2, 0.9),
                EnqueueTimeoutRate = random.Pick(0, 0.5),
                SessionClients = random.Pick(0, 1, 3),
                CommandsInFlight = random.Pick(1, 2, 4),
                Restores = SeededRandom.Stream(seed, "restores").Chance(0.4),
                ReadRate = SeededRandom.Stream(seed, "reads").Pick(0, 0, 0.7),
            },
            FaultKindRate = SeededRandom.Stream(seed, "kinds").Pick(0.5, 0.5, 0.15),
            WritesMayComeLate = SeededRandom.Stream(seed, "late writes").Chance(0.5),
            IsUpgraded = SeededRandom.Stream(seed, "upgrades").Chance(0.4),
            IsFounded = SeededRandom.Stream(seed, "founding").Chance(0.15),
            ClockDrift = random.Pick(0, 0.01, 0.1),
            QuickRestartRate = random.Pick(0.1, 0.9),
            LongestDowntime = TimeSpan.FromSeconds(random.Pick(1, 5, 20)),
            EndsWithPowerFailure = random.Chance(0.3),
            LongestTurn = Milliseconds(random.Pick(0.02, 0.02, 0.1)),
        };
        var reads = DrawReads(SeededRandom.Stream(seed, "read settings"), swarm.Settings.HeartbeatTimeout, swarm.ClockDrift);
        var locks = SeededRandom.Stream(seed, "locks");
        return swarm with
        {
            Load = locks.Chance(0.6) ? swarm.Load : swarm.Load with
            {
                LockClients = locks.Pick(2, 3, 5),
                LockTimeToLive = TimeSpan.FromSeconds(locks.Pick(1, 3, 10)),
                MaxClockDrift = DifferenceOf(swarm.ClockDrift),
            },
            // Those that find one another begin as voters.
            IsFounded = swarm.IsFounded && swarm.Nonvoters == 0,
            HasLeaseReader = reads.Lease && SeededRandom.Stream(seed, "lease reader").Chance(0.5),
            Settings = (swarm.Settings with { Reads = reads }).Validate(),
        };
    }

    /// <summary>
    /// While a clock that runs slow by the drift counts the heartbeat timeout less this, one that runs fast by it does not
    /// count more than the timeout.
    /// </summary>
    public static TimeSpan AllowanceFor(double clockDrift, TimeSpan heartbeatTimeout) =>
        (heartbeatTimeout * DifferenceOf(clockDrift)) + TimeSpan.FromMicroseconds(1);

    /// <summary>By which part a clock may be slower than another one, where each of them is wrong by the drift at
    /// most.</summary>
    public static double DifferenceOf(double clockDrift) => 2 * clockDrift / (1 + clockDrift);

    private static ReadSettings DrawReads(SeededRandom random, TimeSpan heartbeatTimeout, double clockDrift) => new()
    {
        Lease = random.Chance(0.5),
        MaxClockDrift = AllowanceFor(clockDrift, heartbeatTimeout),
        Timeout = TimeSpan.FromSeconds(random.Pick(1, 5)),
    };

    /// <summary>How long a server stays down.</summary>
    public TimeSpan DrawDowntime(SeededRandom random) => random.Chance(QuickRestartRate)
        ? random.Between(TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(100))
        : random.Between(TimeSpan.FromMilliseconds(100), LongestDowntime);

    private static RaftSettings DrawSettings(SeededRandom random)
    {
        var heartbeat = Milliseconds(random.Pick(150, 300, 1000));
        return new RaftSettings
        {
            Group = CheckedGroup.Group,
            ServerId = CheckedGroup.IdOf(1),
            HeartbeatTimeout = heartbeat,
            ElectionTimeout = heartbeat * random.Pick(1, 1, 2),
            LeaderLeaseTimeout = heartbeat * random.Pick(0.5, 1),
            CommitTimeout = Milliseconds(random.Pick(5, 50)),
            PreVote = random.Chance(0.7),
            ApplyOnFollower = random.Pick(ApplyOnFollower.Redirect, ApplyOnFollower.Forward),
            Replication = new ReplicationSettings
            {
                MaxEntriesPerMessage = random.Pick(1, 3, 512),
                MaxBytesPerMessage = random.Pick(100, 64 * 1024),
                MaxMessagesInFlight = random.Pick(1, 4, 32),
                ResponseTimeout = Milliseconds(random.Pick(200, 1000)),
            },
            Intake = new IntakeSettings
            {
                MaxCommandsInFlight = random.Pick(2, 16384, 16384),
                MaxCommandsWaiting = random.Pick(2, 4096),
            },
            Journal = new JournalSettings
            {
                MaxEntriesPerEvent = random.Pick(1, 3, 512),
                StallTimeout = TimeSpan.FromSeconds(random.Pick(1, 3)),
            },
            Sessions = new SessionSettings
            {
                Timeout = TimeSpan.FromSeconds(random.Pick(1, 5, 600)),
                MaxAnswers = random.Pick(1, 3, 256),
            },
            Integrity = NoChecks,
            RestartMaxBackoff = TimeSpan.FromSeconds(random.Pick(1, 10)),
            // As ever, so that the recorded traces stay: a world has one thread, whatever the dispatcher.
            Dispatcher = string.Empty,
            StateMachineDispatcher = "raft.state-machine-dispatcher",
            StateMachineMaxBatchSize = random.Pick(1, 3, 1024),
        }.Validate();
    }

    /// <summary>Small thresholds, so that snapshots are taken all the time; in some seeds there are none.</summary>
    private static SnapshotSettings DrawSnapshots(SeededRandom random) => new()
    {
        Plugin = random.Chance(0.15) ? SnapshotSettings.NoPlugin : SnapshotPlugin,
        Interval = Milliseconds(random.Pick(20, 200, 2000)),
        ThresholdEntries = random.Pick(1, 5, 20, 50),
        ThresholdBytes = random.Pick(1000, 64 * 1024 * 1024),
        MaxAge = Milliseconds(random.Pick(0, 0, 500)),
        TrailingEntries = random.Pick(0, 1, 3, 20),
        TrailingBytes = random.Pick(0, 500, 64 * 1024 * 1024),
        Retain = random.Pick(1, 2, 3),
        ChunkBytes = random.Pick(16, 64, 256 * 1024),
        MaxMessagesInFlight = random.Pick(1, 3, 8),
        MaxEventsPerDelete = random.Pick(1, 4, 64),
        MaxLogBytes = random.Pick(2000, 10_000, 1024 * 1024 * 1024),
    };

    private static TimeSpan Milliseconds(double value) => TimeSpan.FromMilliseconds(value);
}
