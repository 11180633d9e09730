using Akka.Actor;
using Akka.Cluster;

namespace Raft.Cluster.Leases;

/// <summary>Knows whether this process's member has left Akka.Cluster in good order. Answers <see cref="Question"/> with a
/// bool.</summary>
internal sealed class Departure : UntypedActor
{
    private readonly Akka.Cluster.Cluster _cluster = Akka.Cluster.Cluster.Get(Context.System);
    private bool _isInGoodOrder;

    protected override void PreStart() => _cluster.Subscribe(Self, typeof(ClusterEvent.MemberRemoved));

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ClusterEvent.MemberRemoved removed when removed.Member.UniqueAddress == _cluster.SelfUniqueAddress:
                // The others have agreed to see it go. A member that is downed, or gives up waiting for them, had another status
                // before.
                _isInGoodOrder = removed.PreviousStatus == MemberStatus.Exiting;
                break;
            case Question:
                Sender.Tell(_isInGoodOrder, Self);
                break;
        }
    }

    /// <summary>Asked when the cluster has ended here: all that it had to say has arrived by then.</summary>
    public sealed record Question;
}
