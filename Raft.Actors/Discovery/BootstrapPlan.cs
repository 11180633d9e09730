using Raft.Actors.Transport.Peers;

namespace Raft.Actors.Discovery;

/// <summary>
/// The proposed initial configuration of a group (Consul's bootstrap-expect). It requires exactly the expected number of
/// empty servers, and no discovered server with data.
/// </summary>
/// <remarks>
/// The plan is only a proposal. The bootstrap votes (<see cref="Protocol.DiscoveryVoteRequest"/>) prevent two servers that
/// see different halves of a cluster from both bootstrapping.
/// </remarks>
/// <param name="Configuration">The configuration; null if the group cannot bootstrap yet.</param>
/// <param name="WaitingFor">The condition that the server is waiting for; empty if there is a configuration.</param>
internal sealed record BootstrapPlan(Configuration? Configuration, string WaitingFor)
{
    /// <summary>The server that performs the bootstrap: the one with the lowest id.</summary>
    public ServerId Coordinator => Configuration is { } configuration ? configuration.Servers[0].Id : default;

    /// <summary>Computes a server's bootstrap plan.</summary>
    /// <param name="expect">The expected number of servers.</param>
    /// <param name="view">The current view of the cluster.</param>
    /// <param name="discovered">The discovered servers, including this one.</param>
    public static BootstrapPlan Create(int expect, ClusterView view, ImmutableArray<DiscoveredServer> discovered)
    {
        if (view.Members.FirstOrDefault(member =>
            !member.IsReachable || discovered.All(server => server.Address != member.Address)) is { } unknown)
        {
            return Wait($"{unknown.Address} to identify itself");
        }

        if (discovered.FirstOrDefault(static server => !server.IsEmpty) is { } nonEmpty)
        {
            return Wait($"the group to add this server, because {nonEmpty.Id} at {nonEmpty.Address} already has state");
        }

        // Servers without bootstrap-expect do not take part, and wait to be added.
        var candidates = discovered
            .Where(static server => server.BootstrapExpect > 0)
            .OrderBy(static server => server.Id.Value, StringComparer.Ordinal)
            .ToArray();
        if (candidates.FirstOrDefault(server => server.BootstrapExpect != expect) is { } other)
        {
            return Wait(
                $"agreement on the group's size: {other.Id} at {other.Address} expects {other.BootstrapExpect} servers, but "
                + $"this server expects {expect} (raft.discovery.bootstrap-expect)");
        }

        if (candidates.GroupBy(static server => server.Id).FirstOrDefault(static sameId => sameId.Count() > 1) is { } duplicates)
        {
            var addresses = string.Join(", ", duplicates.Select(static server => server.Address));
            return Wait($"the duplicate server id {duplicates.Key} to be resolved; it is used at {addresses}");
        }

        return candidates.Length == expect
            ? new BootstrapPlan(
                new Configuration([.. candidates.Select(static server => new Server(server.Id, server.Address))]), string.Empty)
            : Wait(
                $"exactly {expect} empty servers; there are {candidates.Length}: "
                + string.Join(", ", candidates.Select(static server => server.Id)));
    }

    private static BootstrapPlan Wait(string condition) => new(null, condition);
}
