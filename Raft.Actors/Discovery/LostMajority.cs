namespace Raft.Actors.Discovery;

/// <summary>
/// Detects a group that cannot elect a leader although all voters are running, because too many restarted with an empty disk.
/// Those servers must not vote, because they have lost the entries that they acknowledged.
/// </summary>
internal static class LostMajority
{
    /// <summary>
    /// Returns the <c>raftctl</c> commands that an operator must run, or null if the majority is not known to be lost.
    /// </summary>
    /// <param name="status">This server's status.</param>
    /// <param name="discovered">The discovered servers, in any order.</param>
    public static string? FindRemedy(RaftStatus status, ImmutableArray<DiscoveredServer> discovered)
    {
        // Only the server with the newest log knows the voters.
        var lastEntry = (status.LastLogTerm, status.LastLogIndex);
        if (!status.LeaderId.IsNone || discovered.Any(server => server.LastEntry.CompareTo(lastEntry) > 0))
        {
            return null;
        }

        // A voter is also empty until it gets the group's first entry, but another journal than the recorded one is lasting.
        var configuration = status.Configuration;
        var voters = discovered.Where(server => configuration.IsVoter(server.Id))
            .ToLookup(server => server.Configuration.IsEmpty && !configuration.MatchesJournal(server.Id, server.Journal));
        var empty = voters[true].ToArray();
        var intact = voters[false].ToArray();
        if (empty.Length == 0
            || intact.Length == 0
            || intact.Length >= configuration.QuorumSize
            || empty.Length + intact.Length < configuration.Voters.Length)
        {
            return null;
        }

        var lost = Names(empty);
        var survivors = Names(intact);
        var servers = string.Join(',', intact.Select(static server => $"{server.Id}@{HostOf(server)}"));
        var adds = string.Join(", then ", empty.Select(static server => $"'member add {server.Id} {HostOf(server)}'"));
        return $"no leader can be elected: {lost} restarted with an empty disk and cannot vote, and {survivors} alone "
            + $"{(intact.Length == 1 ? "is" : "are")} not a majority. Stop {survivors}. On the server with the longest log, run "
            + $"'offline recover --servers {servers} --yes' with its configuration. Start {survivors} again, and run {adds} "
            + "(docs/operations/lost-servers.md, Lost quorum)";
    }

    private static string Names(DiscoveredServer[] servers) =>
        string.Join(" and ", servers.Select(static server => server.Id.Value));

    private static string HostOf(DiscoveredServer server) => server.Address.Split('@')[^1];
}
