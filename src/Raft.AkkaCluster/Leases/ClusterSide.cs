using System.Collections.Immutable;
using Akka.Cluster;

namespace Raft.AkkaCluster.Leases;

/// <summary>A member of an Akka.Cluster, as the split brain resolver of one side sees it.</summary>
/// <param name="Id">The member's address and incarnation.</param>
/// <param name="Status">The member's status.</param>
/// <param name="IsReachable">Whether it is on the resolver's side.</param>
/// <param name="IsHeard">Whether it responds to the resolver's own member, whatever others report.</param>
internal sealed record SeenMember(string Id, MemberStatus Status, bool IsReachable, bool IsHeard = false);

/// <summary>One side of a network partition or a crash, at the moment when its leader decides to down the others.</summary>
/// <param name="Self">The ID of the deciding member.</param>
/// <param name="Members">All members, in an order that all sides agree on. The first wins a tie.</param>
internal sealed record ClusterSide(string Self, ImmutableArray<SeenMember> Members)
{
    /// <summary>The members that this side downs if it survives. An exiting member stops anyway.</summary>
    public ImmutableArray<SeenMember> Others =>
        Members.RemoveAll(member => member.IsReachable || member.Id == Self || member.Status == MemberStatus.Exiting);

    /// <summary>Returns the side of this process. Members with the resolver's role come first, then lower addresses.</summary>
    public static ClusterSide Of(Cluster cluster, string? role)
    {
        var state = cluster.State;
        var detector = cluster.FailureDetector;
        var members = state.Members
            .OrderBy(member => !string.IsNullOrEmpty(role) && !member.HasRole(role))
            .Select(member => new SeenMember(
                IdOf(member.UniqueAddress),
                member.Status,
                IsReachable: member.Status != MemberStatus.Down && !state.Unreachable.Contains(member),
                IsHeard: detector.IsMonitoring(member.Address) && detector.IsAvailable(member.Address)));
        return new ClusterSide(IdOf(cluster.SelfUniqueAddress), [.. members]);

        static string IdOf(UniqueAddress member) => FormattableString.Invariant($"{member.Address}#{member.Uid}");
    }

    /// <summary>Returns whether this side survives, or null if only the lock group can decide that.</summary>
    /// <remarks>
    /// A crash may take the lock group's quorum with it, so the loss of one member is decided without the group, as
    /// <c>keep-majority</c> decides it. That is safe only if the lone member, in case it is alive, does not ask the group either.
    /// Only members that are up count for a side, because only they are known to every other side.
    /// </remarks>
    public bool? DecideLocally()
    {
        var up = Members.RemoveAll(static member => member is not { IsReachable: true, Status: MemberStatus.Up });
        return (up, Others) switch
        {
            (_, []) => true,
            ([_], [{ Status: MemberStatus.Joining or MemberStatus.WeaklyUp }]) => true,
            ([var own], [var other]) => Members.IndexOf(own) < Members.IndexOf(other),

            // Only the links between the others are broken, so this member is not alone.
            ([_], var others) when others.All(static other => other.IsHeard) => null,
            ([] or [_], _) => false,
            (_, [_]) => true,
            _ => null,
        };
    }
}
