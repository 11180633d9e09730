using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Elections;
using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Consensus.Proposals;
using Raft.Actors.Node.Consensus.Snapshots;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services.Disk;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Log;
using Raft.Actors.Storage.Restore;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node.Services.Restore;

/// <summary>
/// Validates and proposes the steps of a manual restore on the leader. The outcome is decided when the log is applied
/// (<see cref="StateReplacement"/>).
/// </summary>
/// <remarks>
/// It outlives the leader role, because the state machine may finish validating the content after this server has stepped
/// down.
/// </remarks>
internal sealed class RestoreRequests(
    NodeState state, NodeOutput output, StateMachineProxy machine, SnapshotCoordinator snapshots,
    LeadershipTransferTracker leadershipTransfer, DiskReserve reserve)
{
    // No disk is this large, and multiples of it cannot overflow.
    private const long MaxCheckedBytes = 1L << 56;

    private static readonly TimeSpan CompactionRetryDelay = TimeSpan.FromMilliseconds(200);

    private readonly List<(CompleteRestore Request, IActorRef Client)> _awaitingCheck = [];

    // Repeated uploads can exceed their own limit, and then count toward the log's. They may fill only half of it, because a full
    // log would refuse the application's commands too.
    private bool IsCompactionBehind => (snapshots.Pending is not null || snapshots.IsBackingOff) && state.IsLogHalfFull;

    /// <summary>Passes a check to the state machine, with this server's limits. Any role does so.</summary>
    public void OnCheck(CheckRestore check, (long Free, long Total)? disk)
    {
        var available = disk?.Free - (reserve.Space?.ReserveBytes ?? 0);
        var room = new RestoreRoom(NeededBytes: 0, available, disk?.Total ?? 0, state.Settings.Admission.MaxCommandBytes)
        {
            IsUnused = IsUnused(),
        };
        var bounded = check with { Bytes = Math.Min(check.Bytes, MaxCheckedBytes) };
        output.TellStateMachine(new RestoreCheckRequested(bounded, room, output.Sender));
    }

    /// <inheritdoc cref="PhaseStatus.IsUnused"/>
    public bool IsUnused()
    {
        if (state.Log.BaseIndex > 0)
        {
            return false;
        }

        var index = 1L;
        while (index <= state.Log.LastIndex && !MayHoldData(state.Log.SlotAt(index)))
        {
            index++;
        }

        return index > state.Log.LastIndex;
    }

    /// <summary>Validates and proposes one step of a restore.</summary>
    public void Propose(RestoreRequest request, AdmissionController admission, bool hasCommittedInTerm)
    {
        var sender = output.Sender;
        var settings = state.Settings;
        switch (request)
        {
            case BeginRestore { Bytes: <= 0 } or RestoreBlock { Bytes.IsEmpty: true }:
                output.Tell(sender, new InvalidRequest("there is nothing to restore"));
                break;
            case BeginRestore { Bytes: > MaxCheckedBytes } begin when !machine.Profile.IsDurable:
                output.Tell(sender, new TooLarge(begin.Bytes, MaxCheckedBytes));
                break;
            case BeginRestore or CancelRestore:
                ProposeStep(admission, EntryKind.BeginRestore, request, sender);
                break;
            case RestoreBlock block when block.Bytes.Length > settings.Admission.MaxCommandBytes:
                output.Tell(sender, new TooLarge(block.Bytes.Length, settings.Admission.MaxCommandBytes));
                break;
            case RestoreBlock when IsCompactionBehind:
                output.Tell(sender, new Overloaded(0, CompactionRetryDelay));
                break;
            case RestoreBlock:
                ProposeStep(admission, EntryKind.RestoreBlock, request, sender);
                break;
            case CompleteRestore when !hasCommittedInTerm:
                output.Tell(sender, new Unavailable("the leader has not committed an entry of its term yet"));
                break;
            case CompleteRestore when _awaitingCheck.Count >= settings.Admission.MaxReadsWaiting:
                output.Tell(sender, new Overloaded(_awaitingCheck.Count, PendingRead.RetryAfter));
                break;
            case CompleteRestore complete:
                // Completing a restore with unreadable content would stop every state machine, so validate it first.
                // Validation is slow, and duplicate requests share one run.
                if (!_awaitingCheck.Exists(waiting => waiting.Request.RestoreId == complete.RestoreId))
                {
                    output.TellStateMachine(new CheckReplacement(complete.RestoreId));
                }

                _awaitingCheck.Add((complete, sender));
                break;
        }
    }

    /// <summary>Completes or rejects a restore after the state machine has validated its content.</summary>
    /// <param name="result">The result of the validation.</param>
    /// <param name="admission">The leader's admission control; null if this server is no longer the leader.</param>
    public void OnReplacementChecked(ReplacementChecked result, AdmissionController? admission)
    {
        var waiting = _awaitingCheck.FindAll(waiting => waiting.Request.RestoreId == result.RestoreId);
        _awaitingCheck.RemoveAll(waiting => waiting.Request.RestoreId == result.RestoreId);
        var response = result.Response
            ?? FindLeadershipFailure(admission);
        foreach (var (request, client) in waiting)
        {
            if (response is not null)
            {
                output.Tell(client, response);
            }
            else
            {
                var complete = request with { IsChecked = result.IsValidated };
                ProposeStep(admission!, EntryKind.CompleteRestore, complete, client);
            }
        }
    }

    private bool MayHoldData(LogSlot slot) => slot switch
    {
        { Kind: EntryKind.Transaction, Entry: { } entry } when machine.Profile.Layer is { } layer =>
            !layer.IsMaintenance(entry.Data),
        _ => slot.Kind is EntryKind.Command or EntryKind.Transaction or EntryKind.CompleteRestore,
    };

    private RaftFailure? FindLeadershipFailure(AdmissionController? admission)
    {
        if (admission is null)
        {
            return new NotLeader(state.Leader.Id, state.LeaderAddress);
        }

        if (leadershipTransfer.IsInProgress)
        {
            return leadershipTransfer.RejectionForNewRequests();
        }

        return null;
    }

    /// <summary>Rejects all restore requests that are waiting for their content to be validated.</summary>
    public void RefuseAll(RaftFailure reason)
    {
        foreach (var (_, client) in _awaitingCheck)
        {
            output.Tell(client, reason);
        }

        _awaitingCheck.Clear();
    }

    private static void ProposeStep(AdmissionController admission, EntryKind kind, RestoreRequest step, IActorRef client) =>
        admission.Propose(
            new Proposal(kind, RestoreFormat.Encode(step), default, client) { Completion = step as CompleteRestore },
            enqueueTimeout: null);
}
