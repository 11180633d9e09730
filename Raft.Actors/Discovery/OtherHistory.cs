namespace Raft.Actors.Discovery;

/// <summary>Detects a server whose log has entries that its group's current history lacks, or the other way round.</summary>
internal static class OtherHistory
{
    private const string Page = "(docs/operations/lost-servers.md, Two histories)";

    /// <summary>Returns what an operator must know and do about another history, or null if there is none.</summary>
    /// <param name="status">This server's status.</param>
    /// <param name="discovered">The servers that have responded recently.</param>
    public static string? Find(RaftStatus status, ImmutableArray<DiscoveredServer> discovered)
    {
        var own = status.Configuration;
        var others = discovered.RemoveAll(server => server.Id == status.ServerId || server.Configuration.IsEmpty);
        if (own.IsEmpty)
        {
            return null;
        }

        if (others.FirstOrDefault(server => server.Configuration.Identity != own.Identity) is { } foreign)
        {
            return $"{foreign.Id} belongs to another group of this name, so writes may go to either. Stop the servers of one of "
                + $"them, and keep their directories {Page}";
        }

        if (others.FirstOrDefault(server => server.IsAbandonedBy(own)) is { } abandoned)
        {
            return $"{abandoned.Id} has entries that a forced recovery has abandoned, which may have been acknowledged. Keep a "
                + $"copy of its directory if you need them, and then empty it {Page}";
        }

        return others.FirstOrDefault(server => server.Configuration.Recoveries.Term > status.Term) is { } recovered
            ? $"{recovered.Id} has continued this group in a forced recovery without {status.ServerId}. Stop the servers that "
                + $"it does not list, and keep their directories {Page}"
            : null;
    }

    /// <summary>
    /// Returns a recovery that this server has missed, or null. Once the recovered group has replaced its survivor,
    /// the two histories share no member and exchange no peer message, so only discovery can stop the old one.
    /// </summary>
    public static RecoveryDiscovered? FindRecovery(RaftStatus status, ImmutableArray<DiscoveredServer> discovered)
    {
        var own = status.Configuration;
        return discovered.Where(server => server.Configuration.Identity == own.Identity
                && (server.Configuration.Recoveries.Term > status.Term
                    || server.Configuration.Recoveries.Abandons(own.Recoveries, status.LastLogTerm, status.LastLogIndex)))
            .Select(static server => new RecoveryDiscovered(
                server.Id, server.Configuration.Identity, server.Configuration.Recoveries))
            .FirstOrDefault();
    }
}
