using Akka.Actor;
using Akka.Event;
using Akka.Remote;

namespace Raft.Cluster.Leases;

/// <summary>
/// Downs this member when another one says that it is quarantined, which is what becomes of a member that was downed. One that
/// stood still until the resolver's lease was free again would otherwise take it, and go on as a second cluster: Akka.NET's own
/// resolver does not listen (akkadotnet/akka.net#8482).
/// </summary>
internal sealed class QuarantineListener : UntypedActor
{
    private readonly Akka.Cluster.Cluster _cluster = Akka.Cluster.Cluster.Get(Context.System);

    protected override void PreStart() => Context.System.EventStream.Subscribe(Self, typeof(ThisActorSystemQuarantinedEvent));

    protected override void OnReceive(object message)
    {
        // Others, such as the group's servers, have no say in this.
        if (message is ThisActorSystemQuarantinedEvent notice
            && _cluster.State.Members.Any(member => member.Address == notice.RemoteAddress))
        {
            Context.GetLogger().Warning(
                "{0} has quarantined this member: the cluster went on without it. It downs itself", notice.RemoteAddress);
            _cluster.Down(_cluster.SelfAddress);
            Context.Stop(Self);
        }
    }
}
