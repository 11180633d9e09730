using MessagePack;

namespace Raft.Actors.Protocol;

/// <summary>
/// Requests a server's description for discovery. Send it to <c>/user/raft-{group}-discovery</c>, which responds with
/// <see cref="ServerDescription"/>. There is no response while the server's node is not running.
/// </summary>
internal sealed record DescribeServer : IRaftRequest;

/// <summary>A server's description of itself, used for discovery. It is only a hint; safety does not depend on it.</summary>
/// <param name="ServerId">The server's id.</param>
/// <param name="Address">The address that the server advertises.</param>
/// <param name="BootstrapExpect">The server's <c>raft.discovery.bootstrap-expect</c> setting.</param>
/// <param name="IsEmpty">
/// Whether the server has no log and no configuration, and has at most cast a bootstrap vote
/// (<see cref="DiscoveryVoteRequest"/>).
/// </param>
/// <param name="Configuration">The server's current configuration.</param>
internal sealed record ServerDescription(
    ServerId ServerId, string Address, int BootstrapExpect, bool IsEmpty, Configuration Configuration) : IRaftReply
{
    /// <summary>For an empty server, the coordinator that received its bootstrap vote; none if it has not voted.</summary>
    [Key(5)] public ServerId BootstrapVotedFor { get; init; }

    /// <summary>
    /// Whether the server has known no leader since its process started or its group was recovered by force, so that nobody has
    /// removed it since then.
    /// </summary>
    [Key(6)] public bool IsNewcomer { get; init; }

    /// <summary>The identity of the server's journal.</summary>
    [Key(7)] public JournalIdentity Journal { get; init; }

    /// <summary>The term of the server's last entry.</summary>
    [Key(8)] public long LastLogTerm { get; init; }

    /// <summary>The index of the server's last entry.</summary>
    [Key(9)] public long LastLogIndex { get; init; }
}

/// <summary>From discovery to its own empty node: another server has the group's data. There is no response.</summary>
internal sealed record SurvivorDiscovered(ServerId Server) : Akka.Event.IDeadLetterSuppression;

/// <summary>From discovery to its own node: another server's log has these forced recoveries. There is no response.</summary>
internal sealed record RecoveryDiscovered(ServerId Server, GroupIdentity Group, RecoveryHistory Recoveries)
    : Akka.Event.IDeadLetterSuppression;

/// <summary>
/// Requests an empty server's bootstrap vote on behalf of discovery. The vote is cast in term 1, which never has a leader; it
/// is durable, cast once and never revoked. A coordinator that has the votes of all servers in a configuration, including its
/// own, may write it as the group's initial configuration. Two configurations that share a server therefore cannot both
/// bootstrap. The response is <see cref="DiscoveryVoteGranted"/> once the vote is durable, or <see cref="ConfigurationRefused"/>.
/// </summary>
/// <param name="Coordinator">The server that will bootstrap the group.</param>
/// <param name="Configuration">The initial configuration, which must match the receiver's.</param>
internal sealed record DiscoveryVoteRequest(ServerId Coordinator, Configuration Configuration) : IRaftRequest;

/// <summary>The response to <see cref="DiscoveryVoteRequest"/>: the server's bootstrap vote is durable.</summary>
/// <param name="ServerId">The server that voted.</param>
/// <param name="Coordinator">The coordinator that received the vote.</param>
internal sealed record DiscoveryVoteGranted(ServerId ServerId, ServerId Coordinator) : IRaftReply;
