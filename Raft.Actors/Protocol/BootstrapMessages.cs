using MessagePack;

namespace Raft.Actors.Protocol;

/// <summary>
/// Relays an operator's bootstrap request from an empty server to the bootstrap coordinator. There is no response: the
/// coordinator requests bootstrap votes if it is able to.
/// </summary>
/// <param name="Header">The header, with term 1.</param>
/// <param name="Configuration">The group's initial configuration.</param>
internal sealed record RequestBootstrap(PeerHeader Header, Configuration Configuration) : IPeerMessage;

/// <summary>
/// The coordinator's request for an empty server's bootstrap vote. The vote is cast in term 1, which never has a leader; it
/// is durable, cast once and never revoked. A coordinator that has the votes of all voters in a configuration may write it as
/// the group's initial configuration. Two configurations that share a server therefore cannot both bootstrap. The response is
/// <see cref="BootstrapVoteResponse"/>.
/// </summary>
/// <param name="Header">The header, with term 1.</param>
/// <param name="Configuration">The group's initial configuration.</param>
internal sealed record RequestBootstrapVote(PeerHeader Header, Configuration Configuration) : IPeerMessage;

/// <summary>
/// The response to <see cref="RequestBootstrapVote"/>. A granted vote is durable before this is sent, and the header
/// identifies the journal that holds it.
/// </summary>
/// <param name="Header">The header, with the responding server's own term.</param>
/// <param name="Refusal">The reason why the vote was refused; null if it was granted.</param>
internal sealed record BootstrapVoteResponse(PeerHeader Header, string? Refusal) : IPeerResponse
{
    /// <summary>Whether the new group must wait: the voter requires <c>init</c>, or its store may have a predecessor.</summary>
    [Key(1)] public bool MustWait { get; init; }

    /// <summary>The highest <see cref="GroupLevel"/> that the voter supports.</summary>
    [Key(2)] public int SupportedLevel { get; init; } = GroupLevel.First;
}

/// <summary>
/// Announces that the coordinator has all bootstrap votes, and that the group's first entry is durable. Each voter may now
/// write the same entry, so that any of them can be elected. There is no response: a server that misses it gets the entry
/// from the first leader.
/// </summary>
/// <param name="Header">The header, with term 1.</param>
/// <param name="Configuration">
/// The initial configuration, with the group's identity and the voters' journal identities.
/// </param>
internal sealed record BootstrapEntryWritten(PeerHeader Header, Configuration Configuration) : IPeerMessage;
