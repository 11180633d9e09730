namespace Raft.Actors.Membership.Discovery;

/// <summary>A member of the cluster that may be a server of the group.</summary>
/// <param name="Address">Its address.</param>
/// <param name="IsReachable">Whether the failure detectors find it reachable.</param>
public sealed record ClusterMember(string Address, bool IsReachable);

/// <summary>The cluster as this process sees it.</summary>
/// <param name="Self">This process's address.</param>
/// <param name="Members">The members of the role, this process among them if it has the role, in the order of their
/// addresses.</param>
public sealed record ClusterView(string Self, ImmutableArray<ClusterMember> Members);
