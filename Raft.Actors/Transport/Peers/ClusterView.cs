namespace Raft.Actors.Transport.Peers;

/// <summary>A member of an Akka.Cluster that may host a server of the group.</summary>
/// <param name="Address">The member's Akka address.</param>
/// <param name="IsReachable">Whether the cluster's failure detectors consider the member reachable.</param>
internal sealed record ClusterMember(string Address, bool IsReachable);

/// <summary>This process's view of an Akka.Cluster's membership.</summary>
/// <param name="Self">This process's Akka address.</param>
/// <param name="Members">
/// The members with the requested role, sorted by address. Includes this process if it has the role.
/// </param>
internal sealed record ClusterView(string Self, ImmutableArray<ClusterMember> Members);
