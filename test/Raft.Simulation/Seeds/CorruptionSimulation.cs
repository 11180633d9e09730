using Akka.Event;
using Raft.Simulation.Corruption;
using Raft.Simulation.Groups;
using Raft.TestKit.Groups;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Simulation.Seeds;

/// <summary>
/// A simulation in which, among other faults, replica states are silently corrupted, computed non-deterministically or
/// damaged on disk. At least one server is never corrupted. After the last fault, all replicas must serve the same state,
/// which must contain every acknowledged write.
/// </summary>
internal sealed class CorruptionSimulation
{
    public const ulong FirstSeed = 5_000_000_000_000_000;

    private readonly SimulatedWorld _world;
    private readonly SeededRandom _random;
    private readonly CorruptionRules _rules;
    private readonly SimulatedGroup _group;
    private readonly Dictionary<SimulatedServer, Replica> _replicas = [];
    private readonly bool _isDurable;
    private readonly bool _kills;
    private readonly int _victims;
    private bool _areFaultsOver;
    private bool _isWriting = true;
    private int _writes;
    private int _acknowledged;

    private CorruptionSimulation(ulong seed, SimulationOptions options)
    {
        _world = new SimulatedWorld(seed, new Trace(options.KeepsText)) { Logged = OnLogged };
        _random = SeededRandom.Stream(seed, "corruption");
        (_isDurable, _kills) = (_random.Chance(0.5), _random.Chance(0.5));
        _rules = new CorruptionRules(_world);
        var plan = GroupFaults.Plan(seed);
        plan = plan with
        {
            Servers = _random.Pick(2, 3, 3, 3, 4, 5),
            Snapshots = plan.Snapshots with { MaxLogBytes = _random.Pick(20_000, 1 << 30) },
            Integrity = Swarm.DrawIntegrity(_random) with { MaxRepairs = _random.Pick(1, 3, 100) },
            DeleteState = DeleteState,
        };
        _victims = _random.Pick(1, plan.Servers - 1);
        _group = new SimulatedGroup(_world, plan, NewMachine);
        _group.Network.OnSend = OnMessageSent;
        _world.Stepped = OnStepped;
    }

    private IEnumerable<Replica> Replicas => _group.Servers.Select(ReplicaOf);

    private bool HasViolations => _rules.Violations.Count > 0;

    public static SimulationResult Run(ulong seed, SimulationOptions options) =>
        new CorruptionSimulation(seed, options).Run(options);

    private SimulationResult Run(SimulationOptions options)
    {
        var faults = new GroupFaults(_world, _group) { KillsServers = _kills };
        Repeat(TimeSpan.FromMilliseconds(100), SendRequests);
        Repeat(TimeSpan.FromSeconds(_random.Pick(2, 6)), Corrupt);
        _world.RunUntil(options.Until ?? options.Duration / 2, () => HasViolations);
        faults.Stop();
        _areFaultsOver = true;
        _world.RecordEvent(_world.Outside, "all faults end");
        foreach (var replica in Replicas)
        {
            replica.IsNondeterministic = false;
        }

        Repeat(TimeSpan.FromSeconds(5), ActAsOperator);
        Await(2 * options.RecoveryTime, () => NeedsBackup() ? null : FindFault());
        if (NeedsBackup())
        {
            _rules.Count("no intact state left");
        }
        else
        {
            CheckFinalState(options.RecoveryTime);
        }

        var leader = _group.Leader?.Observe();
        return new SimulationResult(
            _world.Seed, _world.Trace.Hash, _rules.Violations, _world.Elapsed, _world.Steps, _group.Network.Delivered,
            (int)(leader?.Term ?? 0), _group.Servers.Sum(static server => server.IncarnationCount - 1), 0, _rules.Counts,
            leader?.CommitIndex ?? 0, _writes, _acknowledged, _world.Trace.Text);
    }

    private void CheckFinalState(TimeSpan bound)
    {
        var before = _acknowledged;
        Await(bound, () => _acknowledged == before ? "no write is acknowledged" : null);
        _isWriting = false;
        Await(bound, () => FindFault() ?? (_group.HasConverged ? null : "a replica has not caught up"));
        if (!HasViolations && !_rules.HasSpread && !_rules.HasCorruptSource && Replicas.First().Machine!.State != _rules.Latest)
        {
            _rules.ReportViolation("an acknowledged write was lost: all replicas have the same corrupt state");
        }
    }

    /// <summary>
    /// Returns whether damage has left no state that the log can bring up to date. This happens if the one uncorrupted server
    /// was down for longer than the log covers, or if the operator replaced its state with one that was then damaged. A
    /// server that moved its damaged files aside has an empty state, even after a restart.
    /// </summary>
    private bool NeedsBackup() => _group.Leader?.Observe() is { } leader && Replicas.Any(static replica => replica.IsDamaged)
        && Replicas.All(replica => replica.Server.Observe() is { } node
            && (replica.IsDamaged || node.Integrity.IsIsolated || node.Log.LastIndex < leader.Log.BaseIndex
                || (node.Log.BaseIndex > 0 && replica.Machine?.State.Index == 0)));

    private Replica ReplicaOf(SimulatedServer server) =>
        _replicas.TryGetValue(server, out var replica) ? replica : _replicas[server] = new Replica(server);

    private ChainMachine NewMachine(SimulatedServer server) => _isDurable
        ? new DurableChainMachine(ReplicaOf(server), _rules, _random)
        : new ChainMachine(ReplicaOf(server), _rules, _random);

    private void DeleteState(SimulatedServer server)
    {
        _rules.Count("state moved aside");
        server.Disk.State.Delete();
        ReplicaOf(server).IsDamaged = false;
    }

    private void SendRequests()
    {
        _group.Ask(_group.Servers[_random.Next(_group.Servers.Count)], new Read("index", ReadConsistency.Stale), static _ => { });
        if (_isWriting && _group.Leader is { } leader)
        {
            long write = ++_writes;
            _group.Ask(leader, new Apply(write), response =>
            {
                if (response is Applied applied)
                {
                    _acknowledged++;
                    _rules.RequireWrite(applied.Index, write);
                }
            });
        }
    }

    private void Corrupt()
    {
        if (_areFaultsOver)
        {
            return;
        }

        var victim = ReplicaOf(_group.Servers[_random.Next(_victims)]);
        switch (_random.Next(5))
        {
            case 0 or 1 when victim.Machine is { } machine:
                Note(victim, "state corrupted");
                machine.Corrupt();
                break;
            case 2:
                Note(victim, victim.IsNondeterministic ? "deterministic again" : "non-deterministic");
                victim.IsNondeterministic = !victim.IsNondeterministic;
                break;
            case 3 when _isDurable:
                Note(victim, "state damaged");
                victim.IsDamaged = true;
                break;
            case 4 when _random.Chance(0.2) && _group.Leader is { } leader:
                Note(victim, "chosen as the source by mistake");
                _group.Ask(leader, new VerifyReplicas { Source = victim.Server.Id }, static _ => { });
                break;
        }
    }

    /// <summary>
    /// Simulates an operator who responds to integrity problems: restarts a server that asks for it, and chooses a source
    /// replica if a consistency check found no majority.
    /// </summary>
    private void ActAsOperator()
    {
        foreach (var replica in Replicas)
        {
            if (replica.Integrity?.Problem?.Contains("restart the server", StringComparison.Ordinal) == true)
            {
                Note(replica, "restarted after too many repairs");
                _group.Kill(replica.Server);
                _group.Start(replica.Server);
            }
        }

        if (_group.Leader is { } leader && leader.Observe()?.Integrity.LastCheck is { Outcome: CheckOutcome.NoMajority })
        {
            var source = Replicas.Where(static one => one.Integrity is { IsIsolated: false })
                .MinBy(static one => one.Machine?.State.CorruptedOn is not null);
            _group.Ask(leader, new VerifyReplicas { Source = source?.Server.Id ?? default }, static _ => { });
        }
    }

    private string? FindFault() =>
        Replicas.FirstOrDefault(static replica =>
            replica.IsDamaged || replica.Machine is null || replica.Integrity is not { Problem: null }
            || replica.Server.Observe() is not { HasState: true }) is { } faulty
            ? $"{faulty.Name} is not repaired ({faulty.Integrity?.Problem ?? "it reports no problem"})"
        : Replicas.Select(static replica => replica.Machine!.State).GroupBy(static state => state.Index).ToList() is var states
            && (states.Count > 1 || states[0].DistinctBy(static state => state.Digest).Count() > 1)
            ? "the replicas differ, and none reports a problem"
        : null;

    private void Note(Replica replica, string eventName)
    {
        _rules.Count(eventName);
        _world.RecordEvent(_world.Outside, $"{replica.Name}: {eventName}");
    }

    private void Repeat(TimeSpan interval, Action action) => _world.Schedule(_random.Around(interval), null, () =>
    {
        action();
        Repeat(interval, action);
    });

    /// <summary>
    /// Runs until no fault remains, and reports a liveness violation if one still remains after the time limit.
    /// </summary>
    private void Await(TimeSpan bound, Func<string?> findFault)
    {
        for (var end = _world.Elapsed + bound; !HasViolations && findFault() is { } fault;)
        {
            if (_world.Elapsed >= end)
            {
                _rules.ReportViolation($"liveness: after {bound.TotalSeconds} s without faults, {fault}; {_group.Describe()}");
            }

            _world.RunUntil(_world.Elapsed + TimeSpan.FromMilliseconds(30), () => HasViolations);
        }
    }

    private void OnStepped(Incarnation incarnation, string path)
    {
        if (path.EndsWith("/node", StringComparison.Ordinal)
            && _group.Servers.Find(server => server.Incarnation == incarnation) is { } server && server.Observe() is { } node)
        {
            _rules.OnStep(ReplicaOf(server), node);
        }
    }

    private void OnMessageSent(SimulatedServer server, IPeerMessage message, string? requester)
    {
        if (message is InstallSnapshot or StateChunk)
        {
            _rules.OnServed(ReplicaOf(server), "its state");
        }
    }

    private void OnLogged(Incarnation? incarnation, LogEvent entry)
    {
        if (_world.Trace.KeepsText)
        {
            _world.Trace.Line(_world.Now, incarnation?.Name ?? string.Empty, $"{entry.LogLevel()} {entry.Message}");
        }

        if (entry is Error { Cause: { } cause })
        {
            _rules.ReportViolation($"an actor of {incarnation} threw {cause.GetBaseException()}");
        }
    }
}
