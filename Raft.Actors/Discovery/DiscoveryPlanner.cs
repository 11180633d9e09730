namespace Raft.Actors.Discovery;

/// <summary>
/// The policy by which a leader automatically handles servers that join, move or disappear (modeled on Consul's autopilot).
/// </summary>
/// <param name="JoinAs">
/// How an empty server is added: as a voter (after catching up as a nonvoter), as a permanent nonvoter, or not at all.
/// </param>
/// <param name="StableFor">How long a server must be continuously visible before the leader acts on it.</param>
/// <param name="RemoveAfter">
/// How long a server must be unresponsive and undiscovered before it is removed; null disables removal.
/// </param>
/// <param name="MinVoters">The number of voters below which no voter is removed.</param>
internal sealed record DiscoveryPolicy(JoinPolicy JoinAs, TimeSpan StableFor, TimeSpan? RemoveAfter, int MinVoters)
{
    /// <summary>Whether a former member is added again when it is started again, as after scaling down and up.</summary>
    public bool Readmits { get; init; }
}

/// <summary>A server found by a discovery mechanism, such as Akka.Cluster membership.</summary>
/// <param name="Id">The id that the server claims.</param>
/// <param name="Address">The address at which it was found.</param>
/// <param name="SeenFor">How long it has been continuously visible at that address.</param>
/// <param name="IsEmpty">Whether it has no log and no configuration.</param>
/// <param name="Configuration">Its latest configuration.</param>
internal sealed record DiscoveredServer(ServerId Id, string Address, TimeSpan SeenFor, bool IsEmpty, Configuration Configuration)
{
    /// <summary>The number of servers with which this server would bootstrap a group; 0 if it does not bootstrap.</summary>
    public int BootstrapExpect { get; init; }

    /// <summary>The coordinator to which an empty server gave its bootstrap vote; none if it has not voted.</summary>
    public ServerId BootstrapVotedFor { get; init; }

    /// <inheritdoc cref="ServerDescription.IsNewcomer" />
    public bool IsNewcomer { get; init; }

    /// <inheritdoc cref="ServerDescription.Journal" />
    public JournalIdentity Journal { get; init; }

    /// <summary>The term and index of the server's last entry.</summary>
    public (long Term, long Index) LastEntry { get; init; }

    /// <summary>Returns whether this server has entries that the forced recoveries of a configuration have abandoned.</summary>
    public bool IsAbandonedBy(Configuration configuration) =>
        configuration.Recoveries.Abandons(Configuration.Recoveries, LastEntry.Term, LastEntry.Index);

    /// <summary>
    /// Returns whether this server's log belongs to the history of a configuration. It may be too old to list any current member.
    /// </summary>
    public bool SharesHistoryWith(Configuration configuration) =>
        !Configuration.Identity.IsNone && Configuration.Identity == configuration.Identity
        && Configuration.Recoveries.Term <= configuration.Recoveries.Term && !IsAbandonedBy(configuration);

    /// <summary>
    /// Returns whether this is a non-empty member of a configuration, found at a different address. The group identity is
    /// compared too, because another group may have the same name and server ids.
    /// </summary>
    public bool HasMovedIn(Configuration configuration) =>
        !IsEmpty && configuration.Find(Id) is { } member && member.Address != Address
        && (configuration.Identity.IsNone || Configuration.Identity.IsNone || configuration.Identity == Configuration.Identity);
}

/// <summary>A leader's record of its last Raft contact with a member.</summary>
/// <param name="Id">The member.</param>
/// <param name="SilentFor">
/// The time since the member last responded, or since the leader was elected if it never has. Zero for the leader itself.
/// </param>
internal sealed record MemberContact(ServerId Id, TimeSpan SilentFor);

/// <summary>
/// Plans the next automatic configuration change. Discovery is only a hint: it can reveal a new server or a new address, or
/// miss a server. Only the configuration defines membership, and a quorum never shrinks merely because a server is not
/// discovered.
/// </summary>
internal static class DiscoveryPlanner
{
    /// <summary>Returns the next change, based on the given configuration, or null if none is due.</summary>
    /// <param name="policy">The changes that are allowed.</param>
    /// <param name="self">The leader.</param>
    /// <param name="current">The leader's latest configuration. No change is planned until it is committed.</param>
    /// <param name="discovered">The discovered servers, in any order.</param>
    /// <param name="contacts">
    /// The leader's last contact with each member. A missing member is considered neither healthy nor gone.
    /// </param>
    /// <param name="healthyWithin">A member is healthy if it has responded within this time.</param>
    public static MembershipRequest? PlanNextChange(
        DiscoveryPolicy policy,
        ServerId self,
        ConfigurationInfo current,
        ImmutableArray<DiscoveredServer> discovered,
        ImmutableArray<MemberContact> contacts,
        TimeSpan healthyWithin)
    {
        ArgumentNullException.ThrowIfNull(policy);
        ArgumentNullException.ThrowIfNull(current);
        if (!current.IsCommitted)
        {
            return null;
        }

        // Ignore servers that share an id or an address, because it is unknown which one is genuine.
        var trusted = discovered
            .Where(server => discovered.Count(other => other.Id == server.Id || other.Address == server.Address) == 1
                && server.SeenFor >= policy.StableFor)
            .OrderBy(static server => server.Id.Value, StringComparer.Ordinal)
            .ToList();
        var request = (MembershipRequest?)PlanMove(current.Configuration, trusted)
            ?? (FindForeignServer(current.Configuration, discovered) is null
                ? PlanJoin(policy, current.Configuration, trusted)
                : null)
            ?? PlanRemoval(policy, self, current.Configuration, discovered, contacts, healthyWithin);
        return request is null ? null : request with { PreviousIndex = current.Index };
    }

    /// <summary>
    /// Returns a server of another group with the same name, or of another history; null if there is none. While one is visible,
    /// neither group adds servers, because two leaders that replicate to the same empty server would mix their logs.
    /// </summary>
    public static DiscoveredServer? FindForeignServer(Configuration configuration, ImmutableArray<DiscoveredServer> discovered) =>
        discovered.FirstOrDefault(server => !configuration.Contains(server.Id)
            && !server.Configuration.IsEmpty
            && server.Configuration.Servers.All(other => !configuration.Contains(other.Id))
            && !server.SharesHistoryWith(configuration));

    /// <summary>
    /// Plans an address update for a member that is found with its state at a single new address. It keeps its suffrage. An
    /// empty server with a member's id has lost its disk, and an operator must decide whether it replaces that member.
    /// </summary>
    private static AddNonvoter? PlanMove(Configuration configuration, List<DiscoveredServer> discovered) =>
        discovered.Where(server => server.HasMovedIn(configuration)
                && configuration.Servers.All(other => other.Address != server.Address))
            .Select(static server => new AddNonvoter(server.Id, server.Address))
            .FirstOrDefault();

    /// <summary>
    /// Plans the addition of a server whose id and address are both unused.
    /// </summary>
    private static MembershipRequest? PlanJoin(
        DiscoveryPolicy policy, Configuration configuration, List<DiscoveredServer> discovered) =>
        policy.JoinAs == JoinPolicy.None ? null : discovered
            .Where(server => MayJoin(policy, configuration, server)
                && !configuration.Contains(server.Id)
                && configuration.Servers.All(member => member.Address != server.Address))
            .Select(server => policy.JoinAs == JoinPolicy.Voter
                ? (MembershipRequest)new AddVoter(server.Id, server.Address)
                : new AddNonvoter(server.Id, server.Address))
            .FirstOrDefault();

    private static bool MayJoin(DiscoveryPolicy policy, Configuration configuration, DiscoveredServer server)
    {
        // A server that gave its bootstrap vote to a non-member may be about to join another group.
        if (server.IsEmpty)
        {
            return server.BootstrapVotedFor.IsNone || configuration.Contains(server.BootstrapVotedFor);
        }

        // A server with state belongs to another group, or was removed from this one, perhaps by a forced recovery.
        return policy.Readmits && server.IsNewcomer && !server.IsAbandonedBy(configuration)
            && (server.Configuration.IsEmpty || server.Configuration.Identity == configuration.Identity);
    }

    /// <summary>
    /// Plans the removal of a member that has been unresponsive and undiscovered for the policy's removal delay. The healthy
    /// voters must form a quorum of the current configuration, so that only a minority is ever removed, and the policy's
    /// minimum number of voters must remain.
    /// </summary>
    private static RemoveServer? PlanRemoval(
        DiscoveryPolicy policy,
        ServerId self,
        Configuration configuration,
        ImmutableArray<DiscoveredServer> discovered,
        ImmutableArray<MemberContact> contacts,
        TimeSpan healthyWithin)
    {
        if (policy.RemoveAfter is not { } removeAfter)
        {
            return null;
        }

        var healthy = configuration.Voters.Count(voter => voter == self || IsHealthy(voter, contacts, healthyWithin));
        return healthy < configuration.QuorumSize ? null : configuration.Servers
            .Where(server => server.Id != self
                && discovered.All(other => other.Id != server.Id)
                && FindContact(server.Id, contacts) is { } contact
                && contact.SilentFor >= removeAfter
                && (server.Suffrage == Suffrage.Nonvoter || configuration.Voters.Length - 1 >= policy.MinVoters))
            .Select(static server => new RemoveServer(server.Id))
            .FirstOrDefault();
    }

    private static bool IsHealthy(ServerId id, ImmutableArray<MemberContact> contacts, TimeSpan within) =>
        FindContact(id, contacts) is { } contact && contact.SilentFor <= within;

    private static MemberContact? FindContact(ServerId id, ImmutableArray<MemberContact> contacts) =>
        contacts.FirstOrDefault(contact => contact.Id == id);
}
