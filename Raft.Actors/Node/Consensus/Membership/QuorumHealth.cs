namespace Raft.Actors.Node.Consensus.Membership;

/// <summary>
/// Checks that a configuration change leaves a healthy quorum (etcd's <c>strict-reconfig-check</c>). A voter is healthy if it
/// currently follows the leader with the journal that the configuration records, because only then does it count toward a
/// majority.
/// </summary>
internal static class QuorumHealth
{
    /// <summary>
    /// Returns the reason why a change would lose the quorum, or null if it is safe. Removing or demoting an unhealthy voter
    /// is always allowed: it cannot make things worse, and it is how a group is repaired.
    /// </summary>
    /// <param name="current">The latest configuration.</param>
    /// <param name="next">The proposed configuration.</param>
    /// <param name="isHealthy">Returns whether a server is currently healthy. The leader is.</param>
    public static string? GetRejectionReason(Configuration current, Configuration next, Func<ServerId, bool> isHealthy)
    {
        ArgumentNullException.ThrowIfNull(current);
        ArgumentNullException.ThrowIfNull(next);
        var lost = current.Voters.Where(voter => !next.IsVoter(voter) && isHealthy(voter)).ToImmutableArray();
        var unhealthy = next.Voters.Where(voter => !isHealthy(voter)).ToImmutableArray();
        var healthy = next.Voters.Length - unhealthy.Length;
        if (lost.IsEmpty || Quorum.IsReached(healthy, next.Voters.Length))
        {
            return null;
        }

        var (does, it) = unhealthy.Length == 1 ? ("does", "it") : ("do", "these");
        return $"the group would lose its quorum without {string.Join(", ", lost)}: {next.QuorumSize} of the "
            + $"{next.Voters.Length} remaining voters are needed, and {string.Join(", ", unhealthy)} {does} not currently follow "
            + $"the leader. Repair or remove {it} first, or force the change";
    }
}
