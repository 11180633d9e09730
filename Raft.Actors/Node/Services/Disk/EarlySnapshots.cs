using Akka.Event;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Snapshots;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node.Services.Disk;

/// <summary>Takes snapshots before they are due, to release the log and the deleted data on a low disk.</summary>
internal sealed class EarlySnapshots(
    NodeState state, NodeOutput output, StateMachineProxy machine, SnapshotCoordinator snapshots, DiskReserve disk,
    EarlySnapshotLimiter? limiter)
{
    // While the disk is low, snapshots are at least this far apart, and take at most about a tenth of the time.
    private const int PauseFactor = 10;
    private static readonly TimeSpan MinPause = TimeSpan.FromSeconds(2);

    // The node measures its disk only after a message, so a trial needs a timer.
    private static readonly TimeSpan TrialTick = TimeSpan.FromMilliseconds(20);

    private (TimeSpan StartedAt, TimeSpan EndedAt)? _lastTaken;
    private TimeSpan _pausedUntil;
    private long? _turn;
    private Trial? _trial;
    private long _abandonedTrialIndex;

    /// <summary>
    /// Takes a snapshot if the disk is low. It must leave a margin, because a full disk would stop the journal. Deletions raise
    /// the estimate although they shrink the state, so only a trial can show whether the snapshot fits after them.
    /// </summary>
    public void TakeIfDue()
    {
        if (disk.Shortage is not { FreeBytes: var free } || state.Now < _pausedUntil || snapshots.IsBackingOff
            || !snapshots.MayTake)
        {
            return;
        }

        var margin = Math.Min(disk.BaseBytes, free) / 2;
        var fits = snapshots.NextSnapshotBytes < free - margin;

        // With very little space, a trial could fill the disk between two measurements.
        if ((!fits && (free < disk.BaseBytes / 4 || machine.LastApplied <= _abandonedTrialIndex))
            || (limiter is not null && (_turn = limiter.TryAcquire(state.Now)) is null))
        {
            return;
        }

        snapshots.TakeIfPossible();
        if (!fits)
        {
            _trial = new Trial(snapshots.Pending!.Number, margin, machine.LastApplied, state.Now);
            snapshots.SetTick(TrialTick);
        }
    }

    /// <summary>Abandons a trial that has reached its margin, and cleans up after a snapshot has ended.</summary>
    public void Supervise()
    {
        if (snapshots.LastTaken is { } taken && taken != _lastTaken)
        {
            _lastTaken = taken;
            Pause(taken.StartedAt, taken.EndedAt);
        }

        if (_trial is { } trial)
        {
            SuperviseTrial(trial);
        }

        if (_turn is { } turn && snapshots.Pending is not { IsReceived: false })
        {
            limiter!.Release(turn);
            _turn = null;
        }
    }

    private void SuperviseTrial(Trial trial)
    {
        if (snapshots.Pending is { IsStored: false } pending && pending.Number == trial.Number
            && disk.Space?.FreeBytes < trial.Margin)
        {
            output.Logger.Warning(
                "{Server} abandoned a snapshot because less than {Margin} bytes were free; delete more data or enlarge the disk",
                state.Name, trial.Margin);
            snapshots.Abandon("the disk has no room for the snapshot");
            _abandonedTrialIndex = trial.Index;
            Pause(trial.StartedAt, state.Now);
        }

        if (snapshots.Pending?.Number != trial.Number)
        {
            _trial = null;
            snapshots.SetTick(null);
        }
    }

    private void Pause(TimeSpan startedAt, TimeSpan endedAt) =>
        _pausedUntil = endedAt + MinPause + (PauseFactor * (endedAt - startedAt));

    /// <summary>An early snapshot whose estimate does not fit. It is abandoned when less than its margin is free.</summary>
    private sealed record Trial(long Number, long Margin, long Index, TimeSpan StartedAt);
}
