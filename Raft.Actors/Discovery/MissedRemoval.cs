namespace Raft.Actors.Discovery;

/// <summary>
/// Detects that this server was removed while it was unreachable. No leader sends it entries afterwards, so its own configuration
/// lists it forever. The result is only reported: the node does not act on it.
/// </summary>
internal static class MissedRemoval
{
    /// <summary>
    /// Returns a description of the evidence that this server was removed, or null if there is none. Enough voters must omit
    /// this server that the others cannot form a quorum, because a few lagging voters may simply not have learned of it yet.
    /// </summary>
    /// <param name="status">This server's status.</param>
    /// <param name="discovered">The servers that have responded recently.</param>
    public static string? FindEvidence(RaftStatus status, ImmutableArray<DiscoveredServer> discovered)
    {
        var configuration = status.Configuration;
        if (!status.LeaderId.IsNone || !configuration.Contains(status.ServerId))
        {
            return null;
        }

        var witnesses = discovered
            .Where(server => configuration.IsVoter(server.Id) && !server.Configuration.IsEmpty
                && server.Configuration.Identity == configuration.Identity && !server.Configuration.Contains(status.ServerId))
            .Select(static server => server.Id.Value)
            .Distinct()
            .ToList();
        return witnesses.Count > configuration.Voters.Length - configuration.QuorumSize
            ? $"server {status.ServerId} was removed from its group without being notified: the configurations of "
                + $"{string.Join(", ", witnesses)} do not list it. Stop it, or add it again"
            : null;
    }
}
