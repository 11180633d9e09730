using Akka.Event;
using Raft.Simulation.Clients;
using Raft.Simulation.Faults;
using Raft.Simulation.Groups;
using Raft.Simulation.Invariants;
using Raft.Simulation.Linearizability;
using Raft.Simulation.Product;
using Raft.TestKit.Journal;
using Raft.TestKit.World;

namespace Raft.Simulation.Seeds;

/// <summary>The part of the product that a seed simulates.</summary>
internal enum SimulationKind
{
    /// <summary>One group with its state in memory, whose every message and write is checked against Raft's rules.</summary>
    Consensus,

    /// <summary>The same with the state on disk.</summary>
    Durable,

    /// <summary>A cluster with the library's features, its real clients and an operator.</summary>
    Product,

    /// <summary>One server's journal, snapshot store and quarantines on a simulated file system. It does not shrink.</summary>
    Storage,
}

/// <summary>The options for running a seed.</summary>
internal sealed record SimulationOptions
{
    public SimulationKind Kind { get; init; }

    /// <summary>The virtual time that the seed's fault schedule covers.</summary>
    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>The virtual time at which faults and client load end, if it is earlier than <see cref="Duration"/>.</summary>
    public TimeSpan? Until { get; init; }

    /// <summary>The time within which the group must recover after the last fault.</summary>
    public TimeSpan RecoveryTime { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>Whether to keep the trace as text.</summary>
    public bool KeepsText { get; init; }

    /// <summary>The simulation's parameters, or null to derive them from the seed.</summary>
    public Swarm? Swarm { get; init; }

    /// <summary>
    /// The fault schedule. If null, it is derived from the seed, or is empty if <see cref="Swarm"/> is set.
    /// </summary>
    public Schedule? Schedule { get; init; }

    /// <summary>The maximum number of the seed's clients of each kind to run, or null for all.</summary>
    public int? Clients { get; init; }

    /// <summary>The maximum number of the seed's keys to use, or null for all.</summary>
    public int? Keys { get; init; }

    /// <summary>
    /// Selects a variant of the seed, which keeps its parameters and faults but redraws all other random choices: delays,
    /// scheduling and client requests.
    /// </summary>
    public int Variant { get; init; }

    /// <summary>
    /// Whether the disks lose votes during recovery. This is a deliberate bug for testing the simulation itself.
    /// </summary>
    public bool DisksForgetVotes { get; init; }

    /// <summary>Returns a seed's parameters under these options.</summary>
    public Swarm SwarmOf(ulong seed)
    {
        var swarm = Swarm ?? Swarm.Draw(seed, isDurable: Kind == SimulationKind.Durable);
        return swarm with
        {
            Disk = swarm.Disk with { ForgetsVotes = DisksForgetVotes },
            Load = swarm.Load with
            {
                Clients = Math.Min(Clients ?? int.MaxValue, swarm.Load.Clients),
                SessionClients = Math.Min(Clients ?? int.MaxValue, swarm.Load.SessionClients),
                LockClients = Math.Min(Clients ?? int.MaxValue, swarm.Load.LockClients),
                EntityClients = Math.Min(Clients ?? int.MaxValue, swarm.Load.EntityClients),
                Keys = Math.Min(Keys ?? int.MaxValue, swarm.Load.Keys),
            },
        };
    }

    /// <summary>Returns a seed's fault schedule under these options.</summary>
    public Schedule ScheduleOf(ulong seed) => this switch
    {
        { Schedule: { } given } => given,
        { Kind: SimulationKind.Product } => Step.DrawSchedule(seed, Duration),
        { Swarm: null } => Schedule.Draw(seed, SwarmOf(seed), Duration),
        _ => Schedule.None,
    };

    /// <summary>Returns the seed of all random choices other than the parameters and the schedule.</summary>
    public ulong VariantOf(ulong seed) => Variant == 0 ? seed : Digest.Mix(seed, (ulong)Variant);
}

/// <summary>The result of running a seed.</summary>
internal sealed record SimulationResult(
    ulong Seed,
    ulong Hash,
    IReadOnlyList<string> Violations,
    TimeSpan VirtualTime,
    long Steps,
    long Messages,
    int Elections,
    int Crashes,
    int Partitions,
    IReadOnlyDictionary<string, int> Faults,
    long Committed,
    int Operations,
    int OperationsDone,
    string Text)
{
    /// <summary>How often each of the operator's actions ran during each kind of fault.</summary>
    public IReadOnlyDictionary<(string Action, string Fault), int> Overlaps { get; init; } =
        new Dictionary<(string, string), int>();
}

/// <summary>Runs the deterministic simulation of one seed: a group, its clients and its faults.</summary>
internal static class Simulation
{
    // Long enough for any shutdown requested before the faults ended to complete.
    private static readonly TimeSpan SettlingTime = TimeSpan.FromSeconds(9);

    // Longer than any response may take in a healthy group.
    private static readonly TimeSpan MaxResponseTime = TimeSpan.FromSeconds(15);

    public static SimulationResult Run(ulong seed, SimulationOptions? options = null)
    {
        options ??= new SimulationOptions();
        if (options.Kind == SimulationKind.Product)
        {
            return RunProduct(seed, options);
        }

        if (options.Kind == SimulationKind.Storage)
        {
            return new StorageRun(seed, new Trace(options.KeepsText)).Run();
        }

        var swarm = options.SwarmOf(seed);
        var trace = new Trace(options.KeepsText);
        var world = new SimulatedWorld(options.VariantOf(seed), trace)
        {
            MaxTurnDuration = swarm.LongestTurn,
        };
        world.Hints = new ConnectionHints(world);
        var group = new CheckedGroup(world, swarm);
        var rules = group.Rules;
        world.Logged = (incarnation, entry) => OnLogged(world, rules, incarnation, entry);
        var history = new History(rules, new ReadDeadlines(world, rules, swarm.Settings));
        group.StartAll();
        group.KeepAddressesUpdated();
        if (swarm.IsUpgraded)
        {
            group.KeepUpgraded();
        }

        if (swarm.StartsEmpty)
        {
            _ = new BootstrapDriver(world, group);
        }

        var nemesis = new Nemesis(world, group, options.ScheduleOf(seed));
        ISimulatedClient[] clients =
        [
            .. Enumerable.Range(1, swarm.Load.Clients).Select(number => new Client(world, group, swarm.Load, history, number)),
            .. Enumerable.Range(101, swarm.Load.SessionClients).Select(number =>
                new SessionClient(world, group, swarm.Load, history, number, swarm.ClockDrift)),
            .. swarm.Load.Restores
                ? [new RestoreClient(world, group, swarm.Load, history, 201)]
                : Array.Empty<ISimulatedClient>(),
            .. Enumerable.Range(301, swarm.Load.LockClients).Select(number =>
                new LockClient(world, group, swarm, history, number)),
            .. Enumerable.Range(1, swarm.Load.EntityClients).Select(number =>
                new EntityClient(world, group, swarm.Load, history, number)),
        ];

        var leases = swarm.HasLeaseReader ? new LeaseReader(world, group, history) : null;

        world.RunUntil(options.Until ?? options.Duration, () => rules.Violations.Count > 0);
        if (rules.Violations.Count == 0)
        {
            world.RecordEvent(world.Outside, "all faults end");
            nemesis.Stop();
            leases?.Finish();
            world.RunUntil(world.Elapsed + SettlingTime, () => rules.Violations.Count > 0);
            if (swarm.EndsWithPowerFailure)
            {
                group.Servers.ForEach(server => group.Crash(server));
                group.StartAll();
            }

            Array.ForEach(clients, static client => client.Finish());
            CheckRecovers(world, group, clients, options.RecoveryTime);
        }

        if (rules.Violations.Count == 0 && group.Network.Lost == 0)
        {
            // Session clients keep sending requests, so check only the requests that are pending now.
            var pending = history.PendingRequests;
            world.RunUntil(world.Elapsed + MaxResponseTime, () => rules.Violations.Count > 0 || !pending.Any(history.IsPending));
            history.CheckAllResponded(pending);
        }

        if (rules.Violations.Count == 0 && LinearizabilityChecker.Check(history.Operations) is { } violation)
        {
            rules.Report(violation);
        }

        var ending = SeededRandom.Stream(seed, "slow ending");
        if (rules.Violations.Count == 0 && options.Swarm is null && ending.Chance(0.5))
        {
            CheckElectsWithSlowDisks(world, group, swarm, ending);
        }

        var counts = new Dictionary<string, int>(nemesis.InjectedCounts)
        {
            ["consistency check"] = rules.Checks,
        };
        return new SimulationResult(
            seed, trace.Hash, rules.Violations, world.Elapsed, world.Steps, group.Network.Delivered, rules.Elections,
            group.Crashes, nemesis.Partitions, counts, rules.Committed, history.Operations.Count, history.Done, trace.Text);
    }

    /// <summary>
    /// Checks liveness: after the faults end, every client's final operation succeeds, and all servers converge to the same
    /// state.
    /// </summary>
    private static void CheckRecovers(SimulatedWorld world, CheckedGroup group, ISimulatedClient[] clients, TimeSpan bound)
    {
        var rules = group.Rules;
        var deadline = world.Elapsed + bound;
        world.RunUntil(
            deadline, () => rules.Violations.Count > 0 || Array.TrueForAll(clients, static client => client.IsFinished));
        if (rules.Violations.Count > 0)
        {
            return;
        }

        if (Array.Find(clients, static client => !client.IsFinished) is { } waiting)
        {
            rules.Report(
                $"liveness: there were no faults for {bound.TotalSeconds} s, "
                    + $"but {waiting.PendingDescription}; {DescribeServers(group)}");
            return;
        }

        // A seed may allow only one entry per message. A server that lags by thousands of entries is healthy as long as it makes
        // progress.
        long applied;
        do
        {
            applied = group.MinAppliedIndex;
            world.RunUntil(world.Elapsed + TimeSpan.FromSeconds(15), () => rules.Violations.Count > 0 || group.IsConverged);
        }
        while (rules.Violations.Count == 0 && !group.IsConverged && group.MinAppliedIndex > applied);

        if (rules.Violations.Count == 0 && !group.IsConverged)
        {
            rules.Report(
                $"liveness: a server has applied nothing for 15 s, and the group has not converged; {DescribeServers(group)}");
        }
    }

    /// <summary>Checks that a group whose disks are slow, but never stall, replaces its leader and commits again.</summary>
    private static void CheckElectsWithSlowDisks(SimulatedWorld world, CheckedGroup group, Swarm swarm, SeededRandom random)
    {
        if (group.Leader is not { } leader)
        {
            return;
        }

        var settings = swarm.Settings;
        var limit = 0.98 * settings.Journal.StallTimeout / (1 + swarm.ClockDrift);
        var disks = SlowDisks.DrawSyncTimes(random, group.Servers.Select(static server => server.Id), limit);
        foreach (var (server, sync) in disks)
        {
            group.Server(server).Disk.SyncTime = sync;
        }

        // Without pre-votes, every server campaigns before the first request leaves its candidate's disk.
        var bound = (settings.PreVote ? 15 : 60) * (settings.Journal.StallTimeout + settings.ElectionTimeout);
        var term = leader.Disk.Durable.Term;
        var isSpare = group.MayMove(leader) && !group.HasLostDisk;
        group.Crash(leader, isSpare && random.Chance(0.5) ? bound : TimeSpan.FromSeconds(1));
        world.RunUntil(world.Elapsed + bound, () => group.Rules.Violations.Count > 0 || HasCommitted());
        if (group.Rules.Violations.Count == 0 && !HasCommitted())
        {
            group.Rules.Report($"liveness: slow disks elect no leader; {string.Join(' ', disks)}; {DescribeServers(group)}");
        }

        bool HasCommitted() => group.Leader?.Observe() is { } node && node.Log.TermAt(node.CommitIndex) > term;
    }

    private static SimulationResult RunProduct(ulong seed, SimulationOptions options)
    {
        var cluster = new SimulatedCluster(ClusterPlan.Draw(seed), options.VariantOf(seed), new Trace(options.KeepsText));
        cluster.Library.DrawFirstReleases();
        new ClusterRun(cluster).Run(options.ScheduleOf(seed), options.Until ?? options.Duration, options.RecoveryTime);
        var world = cluster.World;
        var counts = cluster.Coverage.Counts;
        var leaders = cluster.Groups.Select(static group => group.Leader?.Node).ToList();
        return new SimulationResult(
            seed, world.Trace.Hash, [.. cluster.Violations], world.Elapsed, world.Steps,
            cluster.Services.Sum(static service => service.Hosts.Network.Delivered),
            cluster.Groups.Sum(static group => group.Elections),
            counts.GetValueOrDefault("crash"), counts.GetValueOrDefault("cut"), counts,
            leaders.Sum(static leader => leader?.CommitIndex ?? 0), cluster.Coverage.Calls, cluster.Coverage.CallsDone,
            world.Trace.Text)
        {
            Overlaps = cluster.Coverage.Overlaps,
        };
    }

    private static string DescribeServers(CheckedGroup group) => string.Join("; ", group.Servers.Select(static server =>
        CheckedGroup.Observe(server) is { } state
            ? $"{server.Id} {state.Role} t{state.Term} last {state.Log.LastIndex}/{state.Log.LastTerm} commit "
                + $"{state.CommitIndex} applied {state.LastApplied} in flight {state.InFlight}"
            : $"{server.Id} {(server.IsUp ? "recovering" : "down")}"));

    /// <summary>Reports any actor exception other than an injected fault as a bug in the library.</summary>
    private static void OnLogged(SimulatedWorld world, RaftRules rules, Incarnation? incarnation, LogEvent entry)
    {
        if (world.Trace.KeepsText && entry.LogLevel() >= LogLevel.InfoLevel)
        {
            world.Trace.Line(world.Now, incarnation?.Name ?? string.Empty, $"log: {entry.Message}");
        }

        if (entry is Error { Cause: { } cause } && !SimulatedFaultException.IsInjected(cause))
        {
            rules.Report(
                $"an actor of {incarnation} threw {cause.GetBaseException().GetType().Name}: {cause.GetBaseException().Message}");
        }
    }
}
