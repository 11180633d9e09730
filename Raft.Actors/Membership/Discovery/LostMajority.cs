namespace Raft.Actors.Membership.Discovery;

/// <summary>
/// Detects a group that cannot elect a leader although all voters are running, because too many restarted with an empty disk.
/// Those servers must not vote, because they have lost the entries that they acknowledged.
/// </summary>
internal static class LostMajority
{
    /// <summary>
    /// Returns the <c>Raft.Host</c> commands that an operator must run, or null if the majority is not known to be lost.
    /// </summary>
    /// <param name="status">This server's status.</param>
    /// <param name="seen">The discovered servers, in any order.</param>
    public static string? Remedy(RaftStatus status, ImmutableArray<SeenServer> seen)
    {
        // Before the first election, servers that recently reported being empty may have bootstrapped since.
        if (!status.LeaderId.IsNone || status.Term <= 1)
        {
            return null;
        }

        var configuration = status.Configuration;
        var voters = seen.Where(server => configuration.IsVoter(server.Id))
            .ToLookup(static server => server.Configuration.IsEmpty);
        var (empty, whole) = (voters[true].ToArray(), voters[false].ToArray());
        if (empty.Length == 0
            || whole.Length == 0
            || whole.Length >= configuration.QuorumSize
            || empty.Length + whole.Length < configuration.Voters.Length)
        {
            return null;
        }

        var (lost, left) = (Names(empty), Names(whole));
        var servers = string.Join(',', whole.Select(static server => $"{server.Id}@{HostOf(server)}"));
        var adds = string.Join(", then ", empty.Select(static server => $"'member add {server.Id} {HostOf(server)}'"));
        return $"no leader can be elected: {lost} restarted with an empty disk and cannot vote, and {left} alone "
            + $"{(whole.Length == 1 ? "is" : "are")} not a majority. Stop {left}. On the server with the longest log, run "
            + $"'recover --servers {servers} --yes' with its configuration. Start {left} again, and run {adds} "
            + $"(docs/repair.md, A majority is lost for good)";
    }

    private static string Names(SeenServer[] servers) => string.Join(" and ", servers.Select(static server => server.Id.Value));

    private static string HostOf(SeenServer server) => server.Address.Split('@')[^1];
}
