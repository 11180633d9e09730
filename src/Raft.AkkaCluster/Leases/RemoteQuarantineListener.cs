using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using Akka.Remote;

namespace Raft.AkkaCluster.Leases;

/// <summary>
/// Downs this member when another member reports it as quarantined, which happens to a member that was downed. Otherwise a
/// member that was paused until the split brain resolver's lease expired would acquire that lease and continue as a second
/// cluster. Akka.NET's own resolver does not handle this event (akkadotnet/akka.net#8482).
/// </summary>
internal sealed class RemoteQuarantineListener : UntypedActor
{
    private readonly Cluster _cluster = Cluster.Get(Context.System);

    protected override void PreStart() => Context.System.EventStream.Subscribe(Self, typeof(ThisActorSystemQuarantinedEvent));

    protected override void OnReceive(object message)
    {
        // Ignore systems that are not cluster members, such as the Raft group's servers.
        if (message is ThisActorSystemQuarantinedEvent notice
            && _cluster.State.Members.Any(member => member.Address == notice.RemoteAddress))
        {
            Context.GetLogger().Warning(
                "{Member} quarantined this member, so the cluster has continued without it. This member is downing "
                    + "itself", notice.RemoteAddress);
            _cluster.Down(_cluster.SelfAddress);
            Context.Stop(Self);
        }
    }
}
