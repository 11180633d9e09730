using Raft.Simulation.Linearizability;
using Raft.Simulation.Liveness;
using Raft.Simulation.Registers;
using Raft.TestKit.Groups;
using Raft.TestKit.World;

namespace Raft.Simulation.Seeds;

/// <summary>
/// A simulation with the library's real clients. An operator replaces all servers, all but one of them while faults are
/// active. The last fault is permanent; after it, every client, every watch and a timer must make progress within a time
/// limit.
/// </summary>
internal sealed class LivenessSimulation
{
    public const ulong FirstSeed = 3_000_000_000_000_000;

    // The time limit for progress allows for an election, an attempt timeout, and enough calls that each kind of call
    // randomly gets a long enough timeout once.
    private static readonly TimeSpan ProgressBound = TimeSpan.FromSeconds(20);

    // This time allows for an election and one refresh of an idle client's server list.
    private static readonly TimeSpan RefreshTime = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan TimerDelay = TimeSpan.FromSeconds(15);

    // The delay that each leader change may add to a timer: the default raft.log-time-interval plus a leadership transfer.
    private static readonly TimeSpan DelayPerLeaderChange = TimeSpan.FromSeconds(3);

    private readonly SimulatedWorld _clock;
    private readonly LivenessWorld _world;
    private readonly SeededRandom _random;
    private readonly List<CallingClient> _callers;
    private readonly List<WatchingClient> _watchers;
    private readonly SortedDictionary<string, int> _counts = new(StringComparer.Ordinal);

    private LivenessSimulation(ulong seed, SimulationOptions options)
    {
        _clock = new SimulatedWorld(seed, new Trace(options.KeepsText));
        (_world, _random) = (new LivenessWorld(_clock), SeededRandom.Stream(seed, "liveness"));
        _callers = [.. Enumerable.Range(1, 3).Select(number => new CallingClient(_world, number) { IsIdle = number == 3 })];
        _watchers = [.. Enumerable.Range(1, 2).Select(number => new WatchingClient(_world, number))];
    }

    private SimulatedGroup Group => _world.Group;

    private bool HasViolations => _world.Violations.Count > 0;

    public static SimulationResult Run(ulong seed, SimulationOptions options) =>
        new LivenessSimulation(seed, options).Run(options);

    private SimulationResult Run(SimulationOptions options)
    {
        var (faults, replacement) = (new GroupFaults(_clock, Group), new ReplacingOperator(_world));
        _clock.RunUntil(options.Until ?? options.Duration / 3, () => HasViolations);
        faults.Stop();
        _clock.RecordEvent(_clock.Outside, "all faults end");
        Await(options.RecoveryTime, () => replacement.Remaining > 1 ? "the operator is stuck" : null);
        _clock.RunUntil(_clock.Elapsed + RefreshTime, () => HasViolations);
        replacement.MayReplaceLast = true;
        Await(options.RecoveryTime, () => replacement.Remaining > 0 ? "the operator is stuck" : null);
        FailLeaderPermanently();
        CheckProgress();
        CheckTimer();
        if (!HasViolations && LinearizabilityChecker.Check(_world.History) is { } violation)
        {
            _world.ReportViolation(violation);
        }

        var leader = Group.Leader?.Observe();
        return new SimulationResult(
            _clock.Seed, _clock.Trace.Hash, _world.Violations, _clock.Elapsed, _clock.Steps, Group.Network.Delivered,
            (int)(leader?.Term ?? 0), Group.Servers.Sum(static server => server.IncarnationCount - 1), 0, _counts,
            leader?.CommitIndex ?? 0, _world.History.Count,
            _world.History.Count(static operation => operation.Outcome == OperationOutcome.Done), _clock.Trace.Text);
    }

    /// <summary>Permanently kills or isolates the leader.</summary>
    private void FailLeaderPermanently()
    {
        AwaitLeader();
        if (Group.Leader is { } leader)
        {
            if (_random.Chance(0.6))
            {
                _counts["leader killed for good"] = 1;
                Group.Decommission(leader);
            }
            else
            {
                _counts["leader isolated for good"] = 1;
                Group.Isolate(leader);
            }
        }
    }

    private void CheckProgress()
    {
        var (since, written) = (_clock.Elapsed, _world.Writes.Max);
        _callers.ForEach(static caller => caller.IsIdle = false);
        Await(ProgressBound, () => _callers.Select(caller => caller.FindStalled(since))
            .Concat(_watchers.Select(watcher => watcher.FindStalled(written)))
            .FirstOrDefault(static stall => stall is not null));
    }

    /// <summary>
    /// Checks that a timer in an idle group never fires early, and that each leader change delays it by a bounded time.
    /// </summary>
    private void CheckTimer()
    {
        _callers.ForEach(static caller => caller.IsIdle = true);
        var (sentAt, isSet, isOver) = (_clock.Elapsed, false, false);
        AwaitLeader();
        if (HasViolations)
        {
            return;
        }

        Group.Ask(Group.Leader!, new Apply((int)TimerDelay.TotalMilliseconds), response => isSet = response is Applied);
        Await(ProgressBound, () => isSet ? null : "the timer was not set");
        var (deadline, transfers) = (_clock.Elapsed + TimerDelay + DelayPerLeaderChange, 0);
        TransferLater();
        while (!HasViolations && !HasFired() && _clock.Elapsed < deadline + (transfers * DelayPerLeaderChange))
        {
            _clock.RunUntil(deadline + (transfers * DelayPerLeaderChange), () => HasViolations || HasFired());
        }

        isOver = true;
        if (!HasViolations && (!HasFired() || _clock.Elapsed - sentAt < TimerDelay))
        {
            _world.ReportViolation(
                $"log time: a timer of {TimerDelay.TotalSeconds} s {(HasFired() ? "fired" : "has not fired")} after "
                + $"{(_clock.Elapsed - sentAt).TotalSeconds:F1} s and {transfers} leadership transfers");
        }

        bool HasFired() => Group.Servers.Exists(static server => server.StateMachine is TimedRegister { HasFired: true });

        void TransferLater() => _clock.Schedule(_random.Between(TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(9)), null, () =>
        {
            if (!isOver && Group.Leader is { } leader)
            {
                _counts["leadership transfer"] = ++transfers;
                Group.Ask(leader, new TransferLeadership(default), static _ => { });
                TransferLater();
            }
        });
    }

    private void AwaitLeader() => Await(ProgressBound, () => Group.Leader is null ? "the group has no leader" : null);

    /// <summary>
    /// Runs until nothing is stalled, and reports a liveness violation if a stall remains after the time limit.
    /// </summary>
    private void Await(TimeSpan bound, Func<string?> findStalled)
    {
        for (var end = _clock.Elapsed + bound; !HasViolations && findStalled() is { } stall;)
        {
            if (_clock.Elapsed >= end)
            {
                _world.ReportViolation($"liveness: after {bound.TotalSeconds} s without faults, {stall}; {Group.Describe()}");
            }

            _clock.RunUntil(_clock.Elapsed + TimeSpan.FromMilliseconds(100), () => HasViolations);
        }
    }
}
