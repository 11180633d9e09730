using Raft.TestKit.Journal;
using Raft.TestKit.Network;
using Raft.TestKit.World;

namespace Raft.Simulation.Groups;

/// <summary>
/// The parameters of one seed's simulation (swarm testing). Each seed draws its own mix, often an extreme one, because a bug
/// that needs slow disks, quick restarts and no message loss never appears if every run has a little of every fault.
/// </summary>
internal sealed record Swarm
{
    public const string SnapshotPlugin = "akka.persistence.snapshot-store.simulated";

    // Scenario files name log indexes, which automatic checks would shift. Every drawn seed runs the checks.
    private static readonly IntegritySettings NoChecks = new() { CheckInterval = TimeSpan.Zero, ScrubInterval = TimeSpan.Zero };

    /// <summary>Whether the state machines keep their state on disk.</summary>
    public bool IsDurable { get; init; }

    public int Servers { get; init; } = 3;

    /// <summary>The number of servers that are nonvoters.</summary>
    public int Nonvoters { get; init; }

    /// <summary>The number of additional servers, which have no configuration until they are added to the group.</summary>
    public int Spares { get; init; }

    public int AllServers => Servers + Spares;

    public RaftSettings Settings { get; init; } =
        new() { Group = CheckedGroup.Group, ServerId = CheckedGroup.IdOf(1), Integrity = NoChecks };

    public NetworkFaults Network { get; init; } = new();

    public DiskFaults Disk { get; init; } = new();

    /// <summary>
    /// The probability that each kind of fault is enabled. With fewer kinds, the group makes more progress between faults.
    /// </summary>
    public double FaultKindRate { get; init; } = 0.5;

    /// <summary>Whether the journals behave like databases, in which a write that timed out may still complete.</summary>
    public bool WritesMayComeLate { get; init; }

    /// <summary>Whether servers restart with software that supports a later state machine version.</summary>
    public bool IsUpgraded { get; init; }

    /// <summary>Whether the servers have metadata, which some restarts change or remove.</summary>
    public bool HasMetadata { get; init; }

    /// <summary>
    /// Whether the servers start without a configuration and bootstrap by voting, as they do with discovery.
    /// </summary>
    public bool StartsEmpty { get; init; }

    public ClientLoad Load { get; init; } = new();

    /// <summary>Whether a client continuously sends lease reads to every server that considers itself the leader.</summary>
    public bool HasLeaseReader { get; init; }

    public double ClockDrift { get; init; }

    public double QuickRestartRate { get; init; } = 0.5;

    public TimeSpan LongestDowntime { get; init; } = TimeSpan.FromSeconds(5);

    public TimeSpan LongestTurn { get; init; } = TimeSpan.FromMicroseconds(20);

    /// <summary>Whether all servers crash and restart just before the clients' final operations.</summary>
    public bool EndsWithPowerFailure { get; init; }

    /// <summary>Creates the parameters of a fault-free simulation, in which every operation must succeed.</summary>
    public static Swarm FaultFree(int servers) => new() { Servers = servers };

    public static Swarm Draw(ulong seed, bool isDurable = false)
    {
        var swarm = WithSlowClients(isDurable ? DrawDurable(seed) : DrawInMemory(seed), SeededRandom.Stream(seed, "rests"));
        return swarm with
        {
            Settings = WithLinkLimits(swarm.Settings, SeededRandom.Stream(seed, "link limits")) with
            {
                Integrity = DrawIntegrity(SeededRandom.Stream(seed, "checks")),
            },
            HasMetadata = SeededRandom.Stream(seed, "metadata").Chance(0.1),
        };
    }

    /// <summary>Picks the default integrity settings, or frequent consistency checks and disk scrubs.</summary>
    public static IntegritySettings DrawIntegrity(SeededRandom random) => random.Chance(0.5) ? new() : new()
    {
        CheckInterval = Milliseconds(random.Pick(100, 1000, 5000)),
        CheckDelay = Milliseconds(random.Pick(10, 500, 2000)),
        HashBytesPerSecond = random.Pick(1 << 20, 64 << 20),
        ScrubInterval = TimeSpan.FromSeconds(random.Pick(1, 5)),
    };

    /// <summary>Sometimes scales the limits of a link down to the simulation's small messages.</summary>
    private static RaftSettings WithLinkLimits(RaftSettings settings, SeededRandom random) => settings with
    {
        Replication = settings.Replication with { MinBytesInFlight = random.Pick(100, 1000, 64 * 1024) },
        Snapshots = settings.Snapshots with { MaxTransferRate = random.Pick(0, 0, 50) * settings.Replication.MaxBytesPerMessage },
    };

    /// <summary>Gives a quarter of the seeds a few slow clients, so that the group is often idle.</summary>
    private static Swarm WithSlowClients(Swarm swarm, SeededRandom random)
    {
        if (random.Chance(0.5))
        {
            return swarm;
        }

        // This draw is unused, but the recorded seeds depend on it.
        _ = random.Pick(1, 1, 100, 2000);
        return random.Chance(0.5) ? swarm : swarm with
        {
            // The clients' sessions must outlast their think times.
            Settings = swarm.Settings with
            {
                Sessions = swarm.Settings.Sessions with
                {
                    Timeout = TimeSpan.FromMinutes(10),
                },
            },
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

    /// <summary>
    /// Picks random parameters for a simulation with durable state machines. Snapshots are on because little would be tested
    /// without them.
    /// </summary>
    private static Swarm DrawDurable(ulong seed)
    {
        var (swarm, random) = (DrawInMemory(seed), SeededRandom.Stream(seed, "durable"));
        return swarm with
        {
            IsDurable = true,
            Load = swarm.Load with
            {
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
                RequestTimeout = Milliseconds(random.Pick(500, 2000, 8000)),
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
            StartsEmpty = SeededRandom.Stream(seed, "founding").Chance(0.15),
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
                MaxClockDrift = GetMaxRateDifference(swarm.ClockDrift),
            },
            // Servers that bootstrap through discovery all start as voters.
            StartsEmpty = swarm.StartsEmpty && swarm.Nonvoters == 0,
            HasLeaseReader = reads.Lease && SeededRandom.Stream(seed, "lease reader").Chance(0.5),
            Settings = (swarm.Settings with { Reads = reads }).Validate(),
        };
    }

    /// <summary>
    /// Returns the clock drift allowance for leader leases. While the slowest possible clock measures the heartbeat timeout
    /// minus this allowance, the fastest measures at most the full timeout.
    /// </summary>
    public static TimeSpan GetDriftAllowance(double clockDrift, TimeSpan heartbeatTimeout) =>
        (heartbeatTimeout * GetMaxRateDifference(clockDrift)) + TimeSpan.FromMicroseconds(1);

    /// <summary>
    /// Returns the largest fraction by which one clock can be slower than another, if each deviates by at most the given
    /// drift.
    /// </summary>
    public static double GetMaxRateDifference(double clockDrift) => 2 * clockDrift / (1 + clockDrift);

    private static ReadSettings DrawReads(SeededRandom random, TimeSpan heartbeatTimeout, double clockDrift) => new()
    {
        Lease = random.Chance(0.5),
        MaxClockDrift = GetDriftAllowance(clockDrift, heartbeatTimeout),
        Timeout = TimeSpan.FromSeconds(random.Pick(1, 5)),
    };

    /// <summary>Picks a random downtime for a crashed server.</summary>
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
            Admission = new AdmissionSettings
            {
                MaxCommandsInFlight = random.Pick(2, 16384, 16384),
                MaxCommandsWaiting = random.Pick(2, 4096),
            },
            Journal = new JournalSettings
            {
                MaxEntriesPerEvent = random.Pick(1, 3, 512),
                CacheBytes = random.Pick(1, 500, 5000, 64 << 20),
                StallTimeout = TimeSpan.FromSeconds(random.Pick(1, 3)),
            },
            Sessions = new SessionSettings
            {
                Timeout = TimeSpan.FromSeconds(random.Pick(1, 5, 600)),
                MaxResults = random.Pick(1, 3, 256),
            },
            RestartMaxBackoff = TimeSpan.FromSeconds(random.Pick(1, 10)),
            // Keep the dispatchers with which the traces were recorded, so that their hashes stay valid. A simulation runs on
            // one thread with any dispatcher.
            Dispatcher = string.Empty,
            StateMachineDispatcher = "raft.state-machine-dispatcher",
            StateMachineMaxBatchSize = random.Pick(1, 3, 1024),
        }.Validate();
    }

    /// <summary>
    /// Picks random snapshot settings with small thresholds, so that snapshots are frequent. Some seeds disable snapshots.
    /// </summary>
    private static SnapshotSettings DrawSnapshots(SeededRandom random) => new()
    {
        Plugin = random.Chance(0.15) ? SnapshotSettings.NoPlugin : SnapshotPlugin,
        Interval = Milliseconds(random.Pick(20, 200, 2000)),
        ThresholdEntries = random.Pick(1, 5, 20, 50),
        ThresholdBytes = random.Pick(1000, 64 * 1024 * 1024),
        ThresholdApplyTime = Milliseconds(random.Pick(0, 20, 2000)),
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
