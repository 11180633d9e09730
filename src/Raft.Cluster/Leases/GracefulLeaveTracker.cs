using Akka.Actor;
using Akka.Cluster;

namespace Raft.Cluster.Leases;

/// <summary>
/// Tracks whether this member has left Akka.Cluster gracefully. Responds to <see cref="HasLeftGracefully"/> with a boolean.
/// </summary>
internal sealed class GracefulLeaveTracker : UntypedActor
{
    private readonly Akka.Cluster.Cluster _cluster = Akka.Cluster.Cluster.Get(Context.System);
    private bool _hasLeftGracefully;

    protected override void PreStart() => _cluster.Subscribe(Self, typeof(ClusterEvent.MemberRemoved));

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ClusterEvent.MemberRemoved removed when removed.Member.UniqueAddress == _cluster.SelfUniqueAddress:
                // Exiting means that the other members agreed to the leave. A member that was downed, or that timed out
                // waiting for them, had another status.
                _hasLeftGracefully = removed.PreviousStatus == MemberStatus.Exiting;
                break;
            case HasLeftGracefully:
                Sender.Tell(_hasLeftGracefully, Self);
                break;
        }
    }

    /// <summary>
    /// Asks whether the member left gracefully. It is sent after the local cluster extension has shut down, so all cluster
    /// events have arrived.
    /// </summary>
    public sealed record HasLeftGracefully;
}
