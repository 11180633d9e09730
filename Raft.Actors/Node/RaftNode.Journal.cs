using Akka.Event;
using Raft.Actors.Node.Effects;

namespace Raft.Actors.Node;

/// <summary>
/// The writes to the journal, and their failures (docs/architecture.md, Durability).
/// </summary>
internal sealed partial class RaftNode
{
    /// <summary>Begins the next write unless one is in flight: what gathers meanwhile is the write after it.</summary>
    private void BeginWrite()
    {
        if (!_state.Journal.TryBegin(_state.Now, out var events))
        {
            return;
        }

        if (events.Length == 1)
        {
            PersistAsync(events[0], OnPersisted);
        }
        else
        {
            PersistAllAsync(events, OnPersisted);
        }
    }

    private void OnPersisted(IJournalEvent persisted)
    {
        _compaction.Add(LastSequenceNr, persisted);
        if (!_state.Journal.OnPersisted())
        {
            return;
        }

        _state.Journal.Complete();
        _leader?.OnLogDurable(_state.Journal.DurableIndex);
        BeginWrite();
    }

    /// <inheritdoc />
    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr)
    {
        // Akka.Persistence stops the actor after this; whether the event was written is not known.
        JournalFails($"a write failed: {cause.Message}");
        _logger.Error(cause, "{0} could not write to its journal and stops; it comes back when the journal works", PersistenceId);
    }

    /// <inheritdoc />
    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr)
    {
        // Going on would leave a hole in the log.
        JournalFails($"a write was rejected: {cause.Message}");
        _logger.Error(cause, "{0} could not write to its journal and stops: {1} was rejected", PersistenceId, @event);
        Context.Stop(Self);
    }

    /// <inheritdoc />
    protected override void OnRecoveryFailure(Exception reason, object? message = null)
    {
        JournalFails($"the journal cannot be read: {reason.Message}");
        _logger.Error(reason, "{0} cannot read its journal and takes no part in the group", PersistenceId);
    }

    private void JournalFails(string reason)
    {
        var failure = new NodeFailed(reason, _ => new StorageFailed(reason, Outcome.Unknown));
        _lastWords.Announce(failure, new StorageFailed(reason, Outcome.NotDone));
    }

    /// <inheritdoc />
    protected override void PostStop()
    {
        AnswerAllPending();
        _passedOn.EndAll();
        base.PostStop();
    }

    /// <summary>
    /// The last word to everybody who waits here: a request in the log may yet be applied, any other never.
    /// The state machine has answered committed commands by now. The supervisor answers messages that lie unread in
    /// its mailbox or in this node's.
    /// </summary>
    private void AnswerAllPending()
    {
        _snapshots.AnswerAwaiting(_lastWords.NotDone);
        foreach (var pending in _proposals.TakeUncommitted())
        {
            pending.Client.Tell(_lastWords.OpenOutcome(pending.Index), Self);
        }

        _founding.AnswerClient(_lastWords.OpenOutcome(1));
        _handOver.End(new LeadershipTransferFailed("the node stops", Outcome.Unknown));
        _leader?.Changes.Fail(_lastWords.OpenOutcome);
        RefuseWaiting(_lastWords.NotDone);
    }
}
