using Raft.Actors.Node.Effects;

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
        // A read that joins a pending batch triggers nothing that the first read did not. Settle would add about 5% to its
        // cost.
        var joinsOthers = message is Read && _leader is { Reads.AreGathering: true };
        var handled = base.AroundReceive(receive, message);
        if (joinsOthers)
        {
            return handled;
        }

        if (_state.Role != RaftRole.Recovering && !_lastWords.HasFailed)
        {
            Settle();
        }

        _observing.TellWhatChanged();
        return handled;
    }

    private void Settle()
    {
        // 1. Commit. This comes first: a leader that steps down still responds to the commands it has committed, and the
        // state machine must receive entries before any query that has to see them.
        _leader?.CommitIfDue();
        if (_state.TryTakeCommitted(out var before) && !TryHandOut(before))
        {
            return;
        }

        if (_proposals.HoldsUpTo(_machine.Answered))
        {
            _proposals.Applied(_machine.Answered, _state.Now);
        }

        // 2. Role changes. No later step sees a leader that has stepped down.
        StepDownIfResigned();
        _handOver.EndIfSucceeded();
        StopIfHandedOver();
        _founding.EndIfBegun();
        CampaignIfAlone();
        if (TakesPart)
        {
            // 3. Snapshots. These come before admission, because log compaction makes room for new entries.
            var followers = _leader?.Followers.Present ?? [];
            _installation.AbandonIfLeft();
            _leader?.Transfers.RenewIfOutdated();
            RepairStorageIfDue();
            _compaction.CompactIfDue(followers);
            _sweeping.SweepIfDue(followers);
            _snapshots.TakeIfDue();

            // 4. New entries. TimeoutNow is sent last, because the transfer target needs all of them.
            _leader?.Intake.AcceptWaiting();
            _leader?.Changes.PromoteIfClose();
            _leader?.Succession.TellSuccessorIfReady();

            // 5. Reads.
            _leader?.Reads.AnswerConfirmed();
            _reading.AnswerOrAsk();

            // 6. The state machine. Rebuilding its state may restart the node.
            _machine.AskVersionIfExceeded();
            IsolateIfDamaged();
            _faults.RebuildIfSkipped();
        }

        // 7. Wake from quiescence. Any earlier step may have created work.
        _leader?.Rest.WakeIfNeeded();
        ResumeTimerIfWoken();

        // 8. Write, send, or stop.
        _passedOn.FollowLeader();
        RequestFlushIfDue();
        StopIfQuiet();
    }

    private bool TakesPart => !_lastWords.IsStopping && _state.Safety.Broken is null;

    /// <summary>Passes newly committed entries to the state machine and to the components that wait for them.</summary>
    /// <returns>False if the entries forced the node to restart.</returns>
    private bool TryHandOut(long before)
    {
        var replies = _proposals.Commit(_state.CommitIndex);
        if (!_faults.OnSkipsCommitted(before, ref replies))
        {
            return false;
        }

        _machine.HandOut(replies);
        _snapshots.OnCommitted(before);
        foreach (var (index, configuration) in _state.Configurations.Commit(_state.CommitIndex))
        {
            _membership.OnCommitted(index, configuration);
            _leader?.Changes.OnCommitted(index, configuration);
        }

        _leader?.ResignIfRemoved();
        return true;
    }

    /// <summary>
    /// Schedules a flush behind the messages already in the mailbox, so that they share one journal write, one AppendEntries
    /// and one heartbeat round. If the mailbox is empty, the flush runs immediately.
    /// </summary>
    private void RequestFlushIfDue()
    {
        if (!_isFlushRequested && (_state.Journal.IsWriteDue || _leader is { HasNews: true }))
        {
            _isFlushRequested = true;
            Self.Tell(NodeTick.Flush);
        }
    }

    private void OnFlush()
    {
        _isFlushRequested = false;
        BeginWrite();
        _leader?.SendNews();
    }
}
