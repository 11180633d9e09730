using Akka.Actor;
using Akka.Cluster;
using Raft.Actors.Transport.Peers;

namespace Raft.AkkaCluster;

/// <summary>Provides the Akka.Cluster membership to the core library, which loads this type by name.</summary>
internal sealed class ClusterMembership : ICluster
{
    /// <inheritdoc />
    public bool IsEnabled(ActorSystem system) => ((ExtendedActorSystem)system).Provider is IClusterActorRefProvider;

    /// <inheritdoc />
    /// <remarks>Joining members are included, because no member moves to Up while any member is unreachable.</remarks>
    public ClusterView GetView(ActorSystem system, string role)
    {
        var cluster = Cluster.Get(system);
        var state = cluster.State;
        return new ClusterView(
            cluster.SelfAddress.ToString(),
            [
                .. state.Members
                    .Where(member => member.Status is MemberStatus.Joining or MemberStatus.WeaklyUp or MemberStatus.Up
                        && (role.Length == 0 || member.HasRole(role)))
                    .Select(member => new ClusterMember(member.Address.ToString(), !state.Unreachable.Contains(member)))
                    .DistinctBy(static member => member.Address)
                    .OrderBy(static member => member.Address, StringComparer.Ordinal),
            ]);
    }

    /// <inheritdoc />
    public void Down(ActorSystem system, string address) => Cluster.Get(system).Down(Address.Parse(address));
}
