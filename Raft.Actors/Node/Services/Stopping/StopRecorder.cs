using Akka.Event;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Snapshots;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services.Disk;
using Raft.Actors.Node.Services.Health;
using Raft.Actors.Node.Services.Integrity;
using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.Node.Services.Stopping;

/// <summary>
/// Saves what the next start needs at a graceful stop: a last snapshot, or the hash of the state that a replay must reproduce
/// (docs/internals/integrity.md, Replay check).
/// </summary>
internal sealed class StopRecorder(
    NodeState state, NodeOutput output, StateMachineProxy machine, SnapshotCoordinator snapshots, LocalHealth health,
    ReplayCheck replay, DiskReserve disk)
{
    private bool _isWaitingForRecord;
    private bool _isRecordDeferred;

    /// <summary>Whether the stop has begun a snapshot, or waits for one that was under way.</summary>
    public bool IsWaitingForSnapshot { get; private set; }

    /// <summary>Whether nothing is left to save.</summary>
    public bool IsDone => !_isWaitingForRecord && !(IsWaitingForSnapshot && snapshots.Pending is not null);

    /// <summary>Whether the stop has the time and the space to write the whole state.</summary>
    private bool IsSnapshotQuick =>
        machine.Replay.LoadTime <= state.Settings.Journal.StallTimeout / 3
        && snapshots.NextSnapshotBytes <= state.Settings.Snapshots.ThresholdBytes
        && !machine.IsReplaying && !health.StateMachine.Lag.IsBehind && !state.IsJournalStalled && disk.Shortage is null;

    /// <summary>Whether clients have seen results of this state since the last consistency check.</summary>
    private bool HasUncheckedResponses => replay.LastRespondedCommand > (health.Integrity.LastCheck?.Index ?? 0);

    public void Begin()
    {
        var wouldReplay = snapshots.WouldReplayCommandUpTo(machine.LastDispatched);
        TakeLastSnapshot(avoidsReplay: wouldReplay && health.Integrity.Dispute is not null);
        RecordStopIfNeeded(wouldReplay);
    }

    public void OnRecorded(StopRecorded recorded)
    {
        _isWaitingForRecord = false;
        if (recorded.NeedsSnapshot)
        {
            TakeLastSnapshot(avoidsReplay: true);
        }
    }

    public void RecordIfDeferred()
    {
        if (_isRecordDeferred && snapshots.Pending is null)
        {
            _isRecordDeferred = false;
            RecordStopIfNeeded(snapshots.WouldReplayCommandUpTo(machine.LastDispatched));
        }
    }

    /// <summary>Takes a last snapshot, if it is quick and shortens the next start.</summary>
    /// <param name="avoidsReplay">Whether to take it even if the next start gains no time.</param>
    private void TakeLastSnapshot(bool avoidsReplay)
    {
        var settings = state.Settings.Snapshots;
        if (!IsSnapshotQuick || machine.Profile.IsDurable || snapshots.IsBackingOff
            || !(avoidsReplay || machine.Replay.IsDueAtStop(machine.Applied.ApplyTime, settings.ThresholdApplyTime)))
        {
            return;
        }

        snapshots.TakeIfPossible();
        IsWaitingForSnapshot |= snapshots.Pending is { IsReceived: false };
    }

    /// <summary>Keeps the next build from changing the outcome of the commands since the last consistency check.</summary>
    private void RecordStopIfNeeded(bool wouldReplay)
    {
        // While the replay check is pending, the recorded hash is newer than the state.
        if (!(wouldReplay || machine.Profile.IsDurable) || replay.IsPending)
        {
            return;
        }

        if (health.StateMachine.StallReason is { } stall)
        {
            output.Logger.Warning("{Server} failed to record its state for the next start: {Reason}", state.Name, stall);
            return;
        }

        // A state machine that has not opted in to hashing may not expect two open snapshots. The pending one may fail, or lack
        // the last commands, so the stop decides again after it, unless neither a hash nor a quick snapshot could follow.
        if (wouldReplay && snapshots.Pending is { } pending && health.Integrity.IsHashable is not true)
        {
            TakeLastSnapshot(avoidsReplay: true);
            IsWaitingForSnapshot |= health.Integrity.IsHashable is null && !pending.IsReceived;
            _isRecordDeferred = IsWaitingForSnapshot;
            return;
        }

        _isWaitingForRecord = true;
        var dueAt = state.Now + (state.Settings.Journal.StallTimeout / 2);
        var request = new RecordStop(state.Identity.Journal, HasUncheckedResponses, dueAt)
        {
            Group = state.Identity.Group,
            SavesCopy = IsSnapshotQuick,
        };
        machine.Shared.Busy.PendingStop = request;
        output.TellStateMachine(request);
    }
}
