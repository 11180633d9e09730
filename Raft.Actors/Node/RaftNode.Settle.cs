using Akka.Persistence;
using Raft.Actors.Common;
using Raft.Actors.Node.Output;

namespace Raft.Actors.Node;

/// <summary>
/// The follow-up steps that run after each message, in order. A handler changes only the node's state and its own component;
/// the consequences are carried out here. Each step checks the state and does nothing unless it is due, so handlers need not
/// know about the steps.
/// </summary>
/// <remarks>
/// This is the hot path: on a healthy server, a step that is not due must cost no more than a few comparisons.
/// </remarks>
internal sealed partial class RaftNode
{
    /// <inheritdoc />
    protected override bool AroundReceive(Receive receive, object message)
    {
        // A request that joins a pending batch triggers nothing that the batch's flush will not, so the steps can wait for that.
        // They would add about 5% to its cost.
        var joinsBatch = message switch
        {
            Read => _leader?.Reads is { IsBatching: true } reads && (_isFlushRequested || !reads.IsRoundDue),
            Apply => _leader is not null && _isFlushRequested,
            _ => false,
        };
        var isFailedWrite = message is WriteMessageFailure or WriteMessageRejected or WriteMessagesFailed;
        var handled = (isFailedWrite && TryLeaveAfterFailedWrite()) || base.AroundReceive(receive, message);
        if (joinsBatch)
        {
            return handled;
        }

        if (_state.Role != RaftRole.Recovering && !_termination.HasFailed)
        {
            Settle();
        }

        _observations.PublishChanges();
        return handled;
    }

    private void Settle()
    {
        // A leader that steps down still responds to the commands that it has committed, and the state machine must receive
        // entries before any query that has to see them. So committing comes first.
        if (!TryCommitAndApply())
        {
            return;
        }

        // No later step sees a leader that has stepped down.
        ChangeRole();
        if (IsParticipating)
        {
            // Compaction makes room for new entries.
            AbandonObsoleteSnapshots();
            _services.CheckStorage();
            CompactAndSnapshot();
            _appendHandler.RedeliverIfLogHasRoom();
            _services.Leader?.AppendWaiting();
            _leader?.AppendWaiting();
            ServeReads();
            _services.CheckStateMachine();
        }

        // Any earlier step may have created work.
        _forwarder.ResendIfLeaderChanged();
        _services.OnSettled();
        RequestFlushIfDue();
        StopIfDrained();
        AssertInvariants();
    }

    /// <summary>Figure 2, all servers: entries up to the commit index are applied, in order.</summary>
    /// <returns>False if the entries forced the node to restart.</returns>
    private bool TryCommitAndApply()
    {
        _leader?.CommitIfDue();
        if (_state.TryTakeCommitted(out var previousCommitIndex) && !TryDispatchCommitted(previousCommitIndex))
        {
            return false;
        }

        if (_proposals.HasInFlightUpTo(_machine.LastResponded))
        {
            _proposals.OnApplied(_machine.LastResponded, _state.Now);
        }

        return true;
    }

    private void ChangeRole()
    {
        StepDownIfRequested();
        _leadershipTransfer.CompleteIfSucceeded();
        StopIfTransferEnded();
        _bootstrapper.CompleteIfBootstrapped();
        CampaignIfUnopposed();
    }

    private void AbandonObsoleteSnapshots()
    {
        _snapshotInstaller.AbandonIfStale();
        _leader?.SnapshotTransfers.RestartIfOutdated();
    }

    private void CompactAndSnapshot()
    {
        var followers = _leader?.Followers.Members ?? [];
        var archive = _services.Archive;
        archive.WakeIfDue(_retainedSnapshots.NewestIndex);
        _compaction.CompactIfDue(followers, archive.RetainAfter);
        _eviction.EvictIfDue(followers, _leader is null ? null : archive.RetainAfter);
        _snapshotCleaner.SweepIfDue(followers);
        _adoption.BeginIfDue();
        _services.EarlySnapshots.Supervise();
        _snapshots.TakeIfDue();
        _services.EarlySnapshots.TakeIfDue();
    }

    private void ServeReads()
    {
        _leader?.Reads.ServeConfirmed();
        _followerReads.ProcessWaiting();
    }

    private void AssertInvariants()
    {
        var log = _state.Log;
        Invariant.Require(_state.CommitIndex <= log.LastIndex);
        Invariant.Require(log.LastTerm <= _state.Term && _state.HardState.DurableTerm <= _state.Term);
        Invariant.Require(_state.Journal.DurableIndex <= log.LastIndex);
        Invariant.Require((_state.Role == RaftRole.Leader) == (_leader is not null));
        if (_leader is not null)
        {
            Invariant.Require(_state.VotedFor == _state.Self && _state.HardState.DurableTerm == _state.Term);
            Invariant.Require(log.LastTerm == _state.Term);
        }

        _machine.AssertInvariants();
    }

    private bool IsParticipating => !_termination.IsStopping && !_state.Safety.IsExcluded;

    /// <summary>Passes newly committed entries to the state machine and to the components that wait for them.</summary>
    /// <returns>False if the entries forced the node to restart.</returns>
    private bool TryDispatchCommitted(long previousCommitIndex)
    {
        var replies = _proposals.Commit(_state.CommitIndex, _state.Now);
        if (!_services.OnCommitted(previousCommitIndex, ref replies))
        {
            return false;
        }

        _machine.DispatchCommitted(replies);
        _snapshots.OnCommitted(previousCommitIndex);
        foreach (var (index, configuration) in _state.Configurations.Commit(_state.CommitIndex))
        {
            _membership.OnCommitted(index, configuration);
            _leader?.Changes.OnCommitted(index, configuration);
        }

        _leader?.StepDownIfRemoved();
        return true;
    }

    /// <summary>
    /// Schedules a flush behind the messages already in the mailbox, so that they share one journal write, one AppendEntries
    /// and one heartbeat round. If the mailbox is empty, the flush runs immediately.
    /// </summary>
    private void RequestFlushIfDue()
    {
        if (!_isFlushRequested && (_state.Journal.IsWriteDue || _leader is { HasPendingSends: true }
            || _services.Leader is { HasPendingSends: true }))
        {
            _isFlushRequested = true;
            Self.Tell(NodeTick.Flush);
        }
    }

    private void OnFlush()
    {
        _isFlushRequested = false;
        BeginWrite();
        _leader?.SendPending();
        _services.Leader?.SendPending();
    }
}
