using Raft.Actors.Node.Effects;

namespace Raft.Actors.Node;

/// <summary>
/// The steps that may be due after a message, in their order. A handler changes only the state and its own part; the
/// consequences follow here. Each step looks at the state and does nothing where it is not due, so no handler has to know it.
/// </summary>
/// <remarks>This runs after each message: on a healthy server, a step that is not due may cost only comparisons.</remarks>
internal sealed partial class RaftNode
{
    /// <inheritdoc />
    protected override bool AroundReceive(Receive receive, object message)
    {
        // A read that joins others makes nothing due that the first has not. The list would take a twentieth of its time.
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
        // 1. Commit. It comes first: a leader that steps down still answers what it has committed, and the state machine must
        // get the entries before any query that may have to see them.
        _leader?.CommitIfDue();
        if (_state.TryTakeCommitted(out var before) && !TryHandOut(before))
        {
            return;
        }

        if (_proposals.HoldsUpTo(_machine.Answered))
        {
            _proposals.Applied(_machine.Answered, _state.Now);
        }

        // 2. Roles. No later step sees a leader that has ended.
        StepDownIfResigned();
        _handOver.EndIfSucceeded();
        StopIfHandedOver();
        _founding.EndIfBegun();
        CampaignIfAlone();
        if (TakesPart)
        {
            // 3. Snapshots. They come before the intake, for which a shorter log makes room.
            var followers = _leader?.Followers.Present ?? [];
            _installation.AbandonIfLeft();
            _leader?.Transfers.RenewIfOutdated();
            RepairStorageIfDue();
            _compaction.CompactIfDue(followers);
            _sweeping.SweepIfDue(followers);
            _snapshots.TakeIfDue();

            // 4. New entries. A successor is told last, because it needs them all.
            _leader?.Intake.AcceptWaiting();
            _leader?.Changes.PromoteIfClose();
            _leader?.Succession.TellSuccessorIfReady();

            // 5. Reads.
            _leader?.Reads.AnswerConfirmed();
            _reading.AnswerOrAsk();

            // 6. The state machine. To build its state anew may end this life.
            _machine.AskVersionIfExceeded();
            IsolateIfDamaged();
            _faults.RebuildIfSkipped();
        }

        // 7. The end of a rest. Any step before may have brought work.
        _leader?.Rest.WakeIfNeeded();
        ResumeTimerIfWoken();

        // 8. Write, send, or stop.
        _passedOn.FollowLeader();
        RequestFlushIfDue();
        StopIfQuiet();
    }

    private bool TakesPart => !_lastWords.IsStopping && _state.Safety.Broken is null;

    /// <summary>Gives the entries that are newly committed to the state machine and to the parts that wait for them.</summary>
    /// <returns>False where they end this life of the node.</returns>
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
    /// The flush stands behind the messages that are in the mailbox already, so that they share one write, one AppendEntries and
    /// one round of heartbeats. With an idle mailbox it comes at once.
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
