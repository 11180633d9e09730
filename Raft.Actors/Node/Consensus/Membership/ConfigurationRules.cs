namespace Raft.Actors.Node.Consensus.Membership;

/// <summary>
/// Computes the next configuration for a membership request (hashicorp/raft's <c>nextConfiguration</c>). Each step adds,
/// removes, promotes or demotes at most one voter. That is safe because any majority of the old configuration overlaps any
/// majority of the new one (dissertation 4.1).
/// </summary>
internal static class ConfigurationRules
{
    /// <summary>Computes the first step of a membership change.</summary>
    /// <param name="current">The latest configuration.</param>
    /// <param name="currentIndex">The log index of that configuration.</param>
    /// <param name="request">The request.</param>
    public static ConfigurationStep Step(Configuration current, long currentIndex, MembershipRequest request)
    {
        if (request.PreviousIndex > 0 && request.PreviousIndex != currentIndex)
        {
            return ConfigurationStep.Refuse(
                $"the request is based on the configuration at entry {request.PreviousIndex}, but the current one is at entry "
                + $"{currentIndex}");
        }

        if (request.Server.IsNone)
        {
            return ConfigurationStep.Refuse("no server id was given");
        }

        return request switch
        {
            AddVoter add => AddOrUpdate(current, add.Server, add.Address, asVoter: true),
            AddNonvoter add => AddOrUpdate(current, add.Server, add.Address, asVoter: false),
            DemoteVoter demote => Demote(current, demote.Server),
            RemoveServer remove => Remove(current, remove.Server),
            _ => ConfigurationStep.Refuse($"{request.GetType().Name} is not a supported membership request"),
        };
    }

    /// <summary>
    /// Returns the configuration in which a caught-up nonvoter is a voter, or null if the server is not a nonvoter.
    /// </summary>
    /// <param name="current">The latest configuration.</param>
    /// <param name="id">The server to promote.</param>
    /// <param name="journal">The journal with which the server caught up, to which its vote is bound.</param>
    public static Configuration? Promote(Configuration current, ServerId id, JournalIdentity journal) =>
        current.Find(id) is { Suffrage: Suffrage.Nonvoter } server
            ? current.With(server with { Suffrage = Suffrage.Voter, Journal = journal, AwaitsPromotion = false })
            : null;

    /// <summary>
    /// Returns the configuration that demotes a voter that has lost its journal, or null if it is not a voter or is the last
    /// one. The server may have lost votes and acknowledged entries, so it votes again only after it has caught up with its
    /// new journal (<see cref="Promote"/>).
    /// </summary>
    public static Configuration? DemoteAfterJournalLoss(Configuration current, ServerId id) =>
        current.Find(id) is { Suffrage: Suffrage.Voter } server && current.Voters.Length > 1
            ? current.With(server with { Suffrage = Suffrage.Nonvoter, Journal = default, AwaitsPromotion = true })
            : null;

    private static ConfigurationStep AddOrUpdate(Configuration current, ServerId id, string address, bool asVoter)
    {
        if (!Address.TryParse(address, out var parsed) || parsed.Host is null || parsed.Port is null)
        {
            return ConfigurationStep.Refuse($"'{address}' is not an address such as akka.tcp://raft@10.0.0.1:4053");
        }

        foreach (var server in current.Servers)
        {
            if (server.Id != id && server.Address == address)
            {
                return ConfigurationStep.Refuse($"server {server.Id} already has the address {address}");
            }
        }

        // A new voter starts as a nonvoter. The configuration records that it is to be promoted, because the leader may change.
        var existing = current.Find(id);
        var next = existing ?? new Server(id, address, Suffrage.Nonvoter);
        var promotes = asVoter && next.Suffrage != Suffrage.Voter;
        next = next with { Address = address, AwaitsPromotion = next.AwaitsPromotion || promotes };
        return new ConfigurationStep(next == existing ? null : current.With(next), promotes, null);
    }

    private static ConfigurationStep Demote(Configuration current, ServerId id) => current.Find(id) switch
    {
        null => ConfigurationStep.Refuse($"server {id} is not a member ({current})"),
        { AwaitsPromotion: true } server =>
            new ConfigurationStep(current.With(server with { AwaitsPromotion = false }), false, null),
        { Suffrage: Suffrage.Nonvoter } => new ConfigurationStep(null, false, null),
        _ when current.Voters.Length == 1 => ConfigurationStep.Refuse($"{id} is the last voter"),
        var server => new ConfigurationStep(
            current.With(server with { Suffrage = Suffrage.Nonvoter, Journal = default }), false, null),
    };

    private static ConfigurationStep Remove(Configuration current, ServerId id)
    {
        if (!current.Contains(id))
        {
            return ConfigurationStep.Refuse($"server {id} is not a member ({current})") with { IsRedundant = true };
        }

        if (current.IsVoter(id) && current.Voters.Length == 1)
        {
            return ConfigurationStep.Refuse($"{id} is the last voter");
        }

        return new ConfigurationStep(current.Without(id), false, null);
    }
}

/// <summary>The result of a membership request: a new configuration, no change, or a refusal.</summary>
/// <param name="Next">The configuration to append; null if no change is needed or the request is refused.</param>
/// <param name="Promotes">Whether the server is promoted once it has caught up.</param>
/// <param name="Refusal">The reason for the refusal; null if the request is accepted.</param>
internal readonly record struct ConfigurationStep(Configuration? Next, bool Promotes, string? Refusal)
{
    /// <inheritdoc cref="RaftFailure.IsRedundant"/>
    public bool IsRedundant { get; init; }

    internal static ConfigurationStep Refuse(string reason) => new(null, false, reason);
}
