using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Workers;

namespace Raft.Actors.StateMachine.Loading;

/// <summary>The leader's side of transfers of on-disk state: one <see cref="StateSender"/> per follower.</summary>
internal sealed class StateSenders(ReplicaContext replica, AppliedState state)
{
    private readonly List<(ServerId Follower, long Stream, IActorRef Actor)> _senders = [];
    private long _sendersStarted;

    public bool IsSending => _senders.Count > 0;

    public IActorRef? Find(SendState send) =>
        _senders.Find(sender => sender.Follower == send.Link.Follower && sender.Stream == send.Request.Stream).Actor;

    public IActorRef? Start(SendState send)
    {
        var (link, wanted, _) = send;
        _senders.FindAll(earlier => earlier.Follower == link.Follower).ForEach(earlier => replica.Actor.Stop(earlier.Actor));
        IStateMachineSnapshot view;
        try
        {
            var canSendChanges = !wanted.Mark.IsEmpty && wanted.Lineage == state.Lineage;
            view = canSendChanges ? replica.Guard.Wrap(state.Disk!.TakeChanges(wanted.Mark)) : state.TakeView();
        }
        catch (StateDamagedException damage)
        {
            replica.Control.ReportDamage(damage);
            return null;
        }
        catch (Exception exception)
        {
            replica.Log.Warning(
                "{Server} failed to open a snapshot for follower {Follower}: {Reason}",
                replica.Settings.PersistenceId, link.Follower, exception.Message);
            return null;
        }

        var serverSettings = replica.Settings;
        var clock = replica.Clock;
        var outgoing = new OutgoingState(
            link.Header, wanted.Stream, state.WriteBookmark(), view, serverSettings, () => clock.HighResMonotonicClock)
        {
            Upload = state.Replacement.ViewUpload(),
        };
        var props = Props.Create(() => new StateSender(send, outgoing, serverSettings)).On(DiskWorkers.Dispatcher);
        var sender = replica.Actor.Watch(replica.Actor.ActorOf(props, $"sender-{++_sendersStarted}"));
        _senders.Add((link.Follower, wanted.Stream, sender));
        return sender;
    }

    public void Forget(IActorRef ended) => _senders.RemoveAll(sender => sender.Actor.Equals(ended));

    public void StopAll() => _senders.ForEach(sender => replica.Actor.Stop(sender.Actor));
}
