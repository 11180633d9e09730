using Akka.Persistence;

namespace Raft.Tests.Actors.Storage;

/// <summary>
/// A persistent actor that persists events on request, records the events that it recovers, and reports failures.
/// </summary>
internal sealed class JournalProbe : UntypedPersistentActor
{
    private readonly Action<Exception> _onFailure;
    private readonly List<object> _events = [];
    private IActorRef _requester = ActorRefs.Nobody;

    public JournalProbe(string group, string server, Action<Exception> onFailure)
    {
        _onFailure = onFailure;
        PersistenceId = $"raft/{group}/{server}";
        JournalPluginId = RaftStorage.JournalPlugin(group);
        SnapshotPluginId = RaftStorage.SnapshotPlugin(group);
    }

    public override string PersistenceId { get; }

    /// <summary>Writes the events in one transaction, one row each. The response is the last sequence number.</summary>
    public sealed record Write(params ImmutableArray<object> Events);

    /// <summary>Deletes the events up to a sequence number. The response is that number.</summary>
    public sealed record Delete(long To);

    /// <summary>Saves a snapshot. The response is its sequence number.</summary>
    public sealed record Snapshot(object State);

    /// <summary>Requests all events recovered or written since the actor started.</summary>
    public sealed record Read;

    protected override void OnRecover(object message)
    {
        if (message is not RecoveryCompleted)
        {
            _events.Add(message is SnapshotOffer offer ? offer.Snapshot : message);
        }
    }

    protected override void OnCommand(object message)
    {
        var sender = Sender;
        switch (message)
        {
            case Write write:
                var waiting = write.Events.Length;
                PersistAllAsync(write.Events, persisted =>
                {
                    _events.Add(persisted);
                    if (--waiting == 0)
                    {
                        sender.Tell(LastSequenceNr);
                    }
                });
                break;
            case Delete delete:
                _requester = sender;
                DeleteMessages(delete.To);
                break;
            case DeleteMessagesSuccess done:
                _requester.Tell(done.ToSequenceNr);
                break;
            case DeleteMessagesFailure failed:
                _onFailure(failed.Cause);
                break;
            case Snapshot snapshot:
                _requester = sender;
                SaveSnapshot(snapshot.State);
                break;
            case SaveSnapshotSuccess saved:
                _requester.Tell(saved.Metadata.SequenceNr);
                break;
            case SaveSnapshotFailure failed:
                _onFailure(failed.Cause);
                break;
            case Read:
                sender.Tell(_events.ToImmutableArray());
                break;
        }
    }

    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr)
    {
        _onFailure(cause);
        base.OnPersistFailure(cause, @event, sequenceNr);
    }

    protected override void OnRecoveryFailure(Exception reason, object? message = null)
    {
        _onFailure(reason);
        base.OnRecoveryFailure(reason, message);
    }
}
