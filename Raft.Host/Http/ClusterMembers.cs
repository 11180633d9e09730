using Akka.Actor;
using Akka.Cluster;
using Akka.Event;

namespace Raft.Host.Http;

/// <summary>
/// Exposes the Akka.Cluster membership to operators, if the actor system uses the cluster provider. Raft itself does not use
/// this view.
/// </summary>
internal sealed class ClusterMembers
{
    private readonly Cluster _cluster;

    private ClusterMembers(Cluster cluster) => _cluster = cluster;

    /// <summary>
    /// Creates the view of the Akka.Cluster membership and starts logging its changes, or returns null if the actor system is
    /// not clustered. Call it only once: all groups of a host share the instance.
    /// </summary>
    public static ClusterMembers? Of(ActorSystem system)
    {
        if (system is not ExtendedActorSystem { Provider: IClusterActorRefProvider })
        {
            return null;
        }

        var cluster = Cluster.Get(system);
        system.ActorOf(Props.Create(() => new ChangeLog()), "cluster-change-log");
        return new ClusterMembers(cluster);
    }

    /// <summary>Returns the current members, for <c>/status</c>.</summary>
    public AkkaClusterView View()
    {
        var state = _cluster.State;
        return new(_cluster.SelfAddress.ToString(), state.Leader?.ToString(), state.Members.Select(member => new AkkaMemberView(
            member.Address.ToString(), member.Status.ToString(), member.Roles.Order(StringComparer.Ordinal),
            Reachable: !state.Unreachable.Contains(member))));
    }

    /// <summary>Logs every change of a member's status or reachability.</summary>
    private sealed class ChangeLog : ReceiveActor
    {
        private readonly ILoggingAdapter _log = Context.GetLogger();

        public ChangeLog()
        {
            Receive<ClusterEvent.IMemberEvent>(
                change => _log.Info(
                    "cluster member {Address} changed its status to {Status}", change.Member.Address, change.Member.Status));
            Receive<ClusterEvent.UnreachableMember>(change =>
                _log.Warning("cluster member {Address} became unreachable", change.Member.Address));
            Receive<ClusterEvent.ReachableMember>(change =>
                _log.Info("cluster member {Address} became reachable again", change.Member.Address));
        }

        protected override void PreStart() => Cluster.Get(Context.System).Subscribe(
            Self,
            ClusterEvent.SubscriptionInitialStateMode.InitialStateAsEvents,
            typeof(ClusterEvent.IMemberEvent),
            typeof(ClusterEvent.IReachabilityEvent));

        protected override void PostStop() => Cluster.Get(Context.System).Unsubscribe(Self);
    }
}

internal sealed record AkkaClusterView(string Self, string? Leader, IEnumerable<AkkaMemberView> Members);

internal sealed record AkkaMemberView(string Address, string Status, IEnumerable<string> Roles, bool Reachable);
