using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.StateMachine.Replica.Workers;

namespace Raft.Actors.Node.Services.Health;

/// <summary>Notices a state machine that is slow or blocked (docs/internals/leadership.md, Health).</summary>
internal sealed class StateMachineMonitor(NodeState state, StateMachineProxy machine, ApplyLag lag)
{
    private static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(10);

    private readonly BusyMarker _busy = machine.Shared.Busy;

    /// <summary>Measures whether this replica keeps up with the others.</summary>
    public ApplyLag Lag => lag;

    /// <summary>Describes a state machine that has work to do, but has completed no batch for long; otherwise null.</summary>
    public string? StallReason
    {
        get
        {
            if (BlockedFor is not { } stalled || stalled <= StallTimeout)
            {
                return null;
            }

            var last = _busy.LastCommand;
            if (last > machine.LastApplied && state.Now - _busy.CommandEndedAt <= StallTimeout)
            {
                var left = machine.LastDispatched - last;
                var seconds = (long)Math.Ceiling(stalled.TotalSeconds * left / (last - machine.LastApplied));
                return $"its state machine is busy with {left} more entries, for about {seconds} s. Wait, because it would "
                    + "have to apply them after a restart too";
            }

            return $"its state machine has been blocked for {(long)stalled.TotalSeconds} s after entry {machine.LastApplied}, by "
                + "a command, a query or the disk. If that does not end, restart the server";
        }
    }

    /// <summary>How long this server needs for its work.</summary>
    public Pace Pace => new(state.WriteTime, _busy.Commands.GetSustained(state.Now));

    /// <summary>The time for which the current query has been running; null while none runs.</summary>
    public TimeSpan? QueryDuration => state.Now - _busy.QuerySince;

    /// <summary>The time since the state machine last made progress; null while it has nothing to do.</summary>
    private TimeSpan? BlockedFor => state.Now - (machine.LastApplied < machine.LastDispatched ? machine.ProgressAt : _busy.Since);

    /// <summary>
    /// Returns whether the state machine has been blocked for longer than a limit by something that does not block the other
    /// replicas: a query, or a command that one of them has applied. Loading a snapshot may take any time.
    /// </summary>
    public bool IsBlockedAlone(TimeSpan limit) =>
        QueryDuration > limit || (machine.HasState && machine.StoppedAt is null && lag.IsBehind && BlockedFor > limit);

    /// <summary>Compares this replica's progress with the applied index of another.</summary>
    public void CompareWith(long appliedByOther)
    {
        // A slow handler keeps committed entries waiting, but it would do so on any leader.
        if (_busy.IsEvaluating)
        {
            lag.Compare(appliedByOther, appliedByOther);
            return;
        }

        // Replicas report only whole batches, and form different ones. n1 applies the slow entries 1 to 20 together, and n2 has
        // finished 1 to 5. Then n1 may be just as far.
        var batchEnd = _busy.BatchEnd;
        lag.Compare(appliedByOther < batchEnd ? batchEnd : machine.LastApplied, appliedByOther);
    }
}
