using Akka.Event;
using Raft.Actors.Node.Output;

namespace Raft.Actors.Node;

/// <summary>Journal writes and their failure handling (docs/internals/storage.md, Durability).</summary>
internal sealed partial class RaftNode
{
    /// <summary>
    /// Starts the next write unless one is in flight. Events that accumulate during a write are batched into the following
    /// one.
    /// </summary>
    private void BeginWrite()
    {
        if (!_state.Journal.TryBeginWrite(_state.Now, out var events))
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
        if (persisted is EntriesAppended appended)
        {
            _state.Log.OnStored(appended, LastSequenceNr);
        }

        if (!_state.Journal.OnPersisted())
        {
            return;
        }

        var now = _state.Now;
        _state.WriteTimes.Record(_state.Journal.WriteAge(now), now);
        _state.Journal.Complete();
        _leader?.OnLogDurable(_state.Journal.DurableIndex);
        BeginWrite();
    }

    /// <inheritdoc />
    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr)
    {
        // Akka.Persistence stops the actor after this call. The event may or may not have been written.
        ReportJournalFailure($"a write failed: {cause.Message}");
        _logger.Error(
            cause, "{Server} failed to write to its journal and is stopping; it restarts when the journal works again",
            PersistenceId);
    }

    /// <inheritdoc />
    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr)
    {
        // Continuing would leave a gap in the log.
        ReportJournalFailure($"a write was rejected: {cause.Message}");
        _logger.Error(
            cause, "{Server} failed to write to its journal and is stopping: {Event} was rejected", PersistenceId, @event);
        Context.Stop(Self);
    }

    /// <inheritdoc />
    protected override void OnRecoveryFailure(Exception reason, object? message = null)
    {
        ReportJournalFailure($"the journal cannot be read: {reason.Message}", JournalDamage.IsCauseOf(reason));
        _logger.Error(
            reason,
            "{Server} failed to read its journal and cannot participate in the group. If a newer release wrote it, run that "
            + "release; otherwise, see docs/operations/lost-servers.md, Corrupt journal or lost disk",
            PersistenceId);
    }

    private void ReportJournalFailure(string reason, bool isDamaged = false)
    {
        var failure =
            new NodeFailed(reason, _ => new StorageFailed(reason, RaftOutcome.Unknown)) { IsJournalDamaged = isDamaged };
        _termination.ReportFailure(failure, new StorageFailed(reason, RaftOutcome.NotDone));
    }

    /// <inheritdoc />
    protected override void PostStop()
    {
        FailAllPending();
        _forwarder.FailAll();
        _eviction.Stop();
        _environment.Remoting.Unwatch(Self);
        base.PostStop();
    }

    /// <summary>
    /// Fails all pending requests. A request that is in the log may still be applied; any other request never will be.
    /// Committed commands are left to the state machine's actor, and the supervisor responds to messages left in that actor's
    /// or the node's mailbox.
    /// </summary>
    private void FailAllPending()
    {
        _snapshots.RespondToWaiting(_termination.NotDone);
        foreach (var pending in _proposals.TakeUncommitted())
        {
            pending.Client.Tell(_termination.UnknownOutcome(pending.Index), Self);
        }

        _bootstrapper.RespondToClient(_termination.UnknownOutcome(1));
        _leadershipTransfer.Complete(new LeadershipTransferFailed("the node is stopping", RaftOutcome.Unknown));
        _leader?.Changes.Fail(_termination.UnknownOutcome);
        RefuseWaiting(_termination.NotDone);
    }
}
