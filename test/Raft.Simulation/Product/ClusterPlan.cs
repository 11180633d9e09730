using Raft.Simulation.Groups;
using Raft.TestKit.Groups;
using Raft.TestKit.Journal;
using Raft.TestKit.Network;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>The features and settings that a seed draws. Each seed omits many, so that the others meet more often.</summary>
/// <param name="Servers">The number of initial members.</param>
/// <param name="Group">The settings that all groups share.</param>
/// <param name="Integrity">The settings of consistency checks and scrubs.</param>
/// <param name="Features">The name of each group.</param>
internal sealed record ClusterPlan(int Servers, ServicePlan Group, IntegritySettings Integrity, IReadOnlyList<string> Features)
{
    /// <summary>
    /// The number of servers whose states may diverge. Only if it is one, that server's disk is also damaged and lost: together
    /// these faults could leave no state to repair from.
    /// </summary>
    public int FragileServers { get; init; } = 1;

    public long LogCacheBytes { get; init; } = new JournalSettings().CacheBytes;

    /// <summary>The size of the history of changes. A small one is compacted while its watchers are down.</summary>
    public long WatchBytes { get; init; } = new WatchSettings().MaxBytes;

    /// <summary>The settings of discovery through DNS, as in the Helm chart; null if the servers are listed.</summary>
    public DiscoverySettings? Discovery { get; init; }

    public ApplyOnFollower ApplyOnFollower { get; init; }

    public bool HasLeaderLeases { get; init; }

    /// <summary>Whether a typed service also takes <see cref="Readings"/>, and reschedules its timers in more ways.</summary>
    public bool HasWideWorkload { get; init; }

    /// <summary>Whether the groups archive their logs to a <see cref="SimulatedBucket"/>.</summary>
    public bool IsArchived { get; init; }

    /// <summary>Whether some faults are timed by <see cref="StagedRaces"/>.</summary>
    public bool StagesRaces { get; init; }

    /// <summary>Whether a typed service gets commands just as a restore completes or a leadership transfer begins.</summary>
    public bool IsPipelined { get; init; }

    /// <summary>The level of the earlier release with which the servers begin; null if they begin with this one.</summary>
    public int? FirstLevel { get; init; }

    /// <summary>Whether the library is upgraded during the run (<see cref="LibraryUpgrade"/>).</summary>
    public bool IsUpgraded => FirstLevel is not null;

    /// <summary>Whether the operator lets a restore save the state that it replaces, or passes <c>--no-save</c>.</summary>
    public bool SavesReplacedStates { get; init; }

    /// <summary>The entries of <see cref="OptionNames"/> that apply to this plan.</summary>
    public IEnumerable<string> Options => new[]
    {
        Discovery is null ? "list" : "discovery",
        Servers > 3 ? "large" : null,
        HasLeaderLeases ? "leases" : null,
        HasWideWorkload ? "wide" : null,
        IsArchived ? "archive" : null,
        StagesRaces ? "races" : null,
        Features.Count == 1 ? "single" : null,
        IsPipelined ? "pipelined" : null,
        IsUpgraded ? "upgraded" : null,
        SavesReplacedStates ? "saved" : null,
    }.OfType<string>();

    public static ImmutableArray<string> OptionNames { get; } =
        ["list", "discovery", "large", "leases", "wide", "archive", "races", "single", "pipelined", "upgraded", "saved"];

    public static ImmutableArray<string> FeatureNames { get; } =
        ["ledger", "durable", "dictionary", "locks", "entities", "typed"];

    public static ClusterPlan Draw(ulong seed)
    {
        var random = SeededRandom.Stream(seed, "plan");
        var servers = random.Pick(3, 3, 3, 3, 4, 5);
        var spare = random.Pick(0, 1, 1, servers);
        RetiredDraws.Skip(random, draws: 4);
        var group = new ServicePlan(servers + spare)
        {
            Spare = spare,
            Network = new NetworkFaults
            {
                MaxDelay = TimeSpan.FromMilliseconds(random.Pick(2, 20)),
                LossRate = random.Pick(0, 0, 0, 0.01),
                DuplicationRate = random.Pick(0, 0.02),
            },
            Disk = new DiskFaults
            {
                WriteTime = TimeSpan.FromMilliseconds(random.Pick(0.3, 3)),
                SlowWriteRate = random.Pick(0, 0.05),
                LosesWritesInACrash = random.Chance(0.5),
            },
        };
        RetiredDraws.Skip(random, draws: 6);
        group = group with
        {
            Snapshots = new SnapshotSettings
            {
                Plugin = GroupPlan.SnapshotPlugin,
                Interval = TimeSpan.FromSeconds(1),
                ThresholdEntries = random.Pick(5, 10, 40, 8192),
                ThresholdApplyTime = TimeSpan.FromMilliseconds(random.Pick(0, 50, 2000)),
                TrailingEntries = random.Pick(0, 0, 20),
            },
        };
        RetiredDraws.Skip(random, draws: 4);
        var isPipelined = random.Pick(false, false, true, true, true);
        var features = DrawFeatures(random);
        var integrity = Swarm.DrawIntegrity(random) with { MaxRepairs = random.Pick(1, 3, 100) };
        var deployment = SeededRandom.Stream(seed, "deployment");
        var discovery = new DiscoverySettings { Hosts = "n{n}", StableFor = TimeSpan.FromSeconds(deployment.Pick(0, 0, 2)) };
        var usesDiscovery = deployment.Chance(0.5);
        return new ClusterPlan(servers, group with { FirstNumber = usesDiscovery ? 0 : 1 }, integrity, features)
        {
            Discovery = usesDiscovery ? discovery : null,
            ApplyOnFollower = deployment.Pick(ApplyOnFollower.Redirect, ApplyOnFollower.Forward),
            HasLeaderLeases = deployment.Chance(0.3),
            HasWideWorkload = SeededRandom.Stream(seed, "wide workload").Chance(0.5),
            IsArchived = SeededRandom.Stream(seed, "archive").Chance(0.3),
            StagesRaces = SeededRandom.Stream(seed, "races").Chance(0.1),
            IsPipelined = isPipelined,
            FirstLevel = SeededRandom.Stream(seed, "library").Chance(0.1)
                ? SeededRandom.Stream(seed, "first level").Pick(GroupLevel.First, LibraryUpgrade.Previous)
                : null,
            SavesReplacedStates = SeededRandom.Stream(seed, "replaced states").Chance(0.3),
            FragileServers = random.Pick(1, 1, servers - 1),
            LogCacheBytes = random.Pick(500, 20_000, 64 << 20),
            WatchBytes = random.Pick(1000, 5000, 4 << 20),
        };
    }

    private static List<string> DrawFeatures(SeededRandom random)
    {
        // The ledger has two chances, because most faults of states and snapshots need it.
        var all = FeatureNames.Insert(2, "ledger");
        var certain = random.Next(all.Length);
        var share = random.Chance(0.03) ? 1 : 0.1;
        return [.. all.Where((_, position) => random.Chance(share) || position == certain).Distinct()];
    }
}
