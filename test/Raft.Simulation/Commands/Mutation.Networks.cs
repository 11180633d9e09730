namespace Raft.Simulation.Commands;

/// <summary>The bugs in reads that take one round trip, and behind a cut link.</summary>
internal sealed partial record Mutation
{
    private static IEnumerable<Mutation> Networks =>
    [
        ForOwnRequest("from an earlier term", "follower.Term == state.Term", "follower.Term <= state.Term"),
        ForOwnRequest("from a nonvoter", "configuration.IsVoter(follower.From)", "configuration.Contains(follower.From)"),
        ForOwnRequest("from a lost journal", "configuration.MatchesJournal(follower.From, follower.Journal)", "true"),
        ForOwnRequest("at a new leader", "IsCurrent && IsConfirmedBy(", "IsConfirmedBy("),
        ForOwnRequest("at a leader that is removing itself", "(state.IsVoter ? 1 : 0)", "1"),
        ForOwnRequest("among five voters", "votes >= configuration.QuorumSize", "votes >= Math.Min(2, configuration.QuorumSize)"),
        ForOwnRequest("for another read",
            "Serve([read]);", "_waiting.Acknowledge(request.Header.From, _waiting.Round); Serve([read]);"),
        ForProduct("cut link: the client takes no detour", "Client/RaftClientActor.Detour.cs",
            "if (isRouteNeeded &&", "if (false && isRouteNeeded &&"),
        ForProduct("cut link: the member redirects", "Client/KnownServers.cs", "(address == Detour.Member ||", "(false ||"),
        ForPackage("cut link: the verdict misses the leader", "Hosting/Health/GroupSurvey.cs",
            "MayBeForwarded = true", "MayBeForwarded = false"),
    ];

    private static Mutation ForOwnRequest(string name, string original, string replacement) =>
        new($"read index request counts {name}", "Node/Consensus/Leader/LeaderReads.cs", original, replacement);
}
