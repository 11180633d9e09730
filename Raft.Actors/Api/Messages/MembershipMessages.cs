using MessagePack;

namespace Raft.Messages;

/// <summary>
/// The base type of single-server membership changes (dissertation 4.1). The leader responds with
/// <see cref="ConfigurationChanged"/> once the change is committed, or with a <see cref="RaftFailure"/>, usually
/// <see cref="ConfigurationRefused"/>. A request that changes nothing writes no log entry.
/// </summary>
/// <param name="Server">The server to add, change or remove.</param>
public abstract record MembershipRequest(ServerId Server) : GroupBoundRequest
{
    /// <summary>
    /// The index of the configuration that the change is based on (<c>prevIndex</c> in hashicorp/raft). The change is refused
    /// if the current configuration has a different index. Zero, the default, disables the check.
    /// </summary>
    [Key(2)] public long PreviousIndex { get; init; }

    /// <summary>
    /// Whether to skip the safety checks; false by default. Without it, a change is refused if it would leave no responsive
    /// majority, or if no server with that id responds at the address.
    /// </summary>
    [Key(3)] public bool Force { get; init; }
}

/// <summary>
/// Adds a server as a voter, or updates the address of an existing voter. A new voter joins as a nonvoter and is promoted
/// once it has caught up with the log (dissertation 4.2.1), so adding it never blocks commits. The response is sent after the
/// promotion. If the server does not catch up in time, or the leader changes, the outcome is unknown: the server is promoted
/// when it is ready, unless <see cref="DemoteVoter"/> or <see cref="RemoveServer"/> cancels that.
/// </summary>
/// <param name="Server">The server's id.</param>
/// <param name="Address">The address that its actor system listens on, such as <c>akka.tcp://raft@10.0.0.4:4053</c>.</param>
public sealed record AddVoter(ServerId Server, string Address) : MembershipRequest(Server)
{
    /// <summary>How long the server may make no progress. Null means 1 minute.</summary>
    [Key(4)] public TimeSpan? CatchUpTimeout { get; init; }
}

/// <summary>
/// Adds a server that receives and applies the log but does not vote, or updates the address of an existing member. As in
/// hashicorp/raft, an existing voter stays a voter; use <see cref="DemoteVoter"/> to demote it.
/// </summary>
/// <param name="Server">The server's id.</param>
/// <param name="Address">The address that its actor system listens on.</param>
public sealed record AddNonvoter(ServerId Server, string Address) : MembershipRequest(Server);

/// <summary>Demotes a voter to a nonvoter. A leader that demotes itself steps down once the change is committed.</summary>
/// <param name="Server">The voter to demote.</param>
public sealed record DemoteVoter(ServerId Server) : MembershipRequest(Server);

/// <summary>
/// Removes a server from the group. A leader that removes itself does not count toward the majority for that change, and
/// steps down once it is committed (dissertation 4.2.2).
/// </summary>
/// <param name="Server">The server to remove.</param>
public sealed record RemoveServer(ServerId Server) : MembershipRequest(Server);

/// <summary>
/// Requests a node's current configuration. Any node responds immediately with <see cref="ConfigurationInfo"/>.
/// </summary>
public sealed record GetConfiguration : GroupBoundRequest;

/// <summary>
/// The response to <see cref="GetConfiguration"/>: the node's current configuration, which may lag behind the leader's.
/// </summary>
/// <param name="Index">
/// The log index of the configuration entry, for use as <see cref="MembershipRequest.PreviousIndex"/>; 0 if there is none.
/// </param>
/// <param name="Configuration">The configuration.</param>
/// <param name="IsCommitted">Whether the node knows that the configuration is committed.</param>
public sealed record ConfigurationInfo(long Index, Configuration Configuration, bool IsCommitted) : IRaftReply
{
    /// <summary>The status of the responding node and, if it is the leader, of the other members.</summary>
    [Key(3)] public ImmutableArray<MemberStatus> Members { get; init; } = [];

    /// <summary>The configuration's level, which <see cref="Configuration"/> loses on the way to a client.</summary>
    [Key(4)] internal int Level { get; init; } = GroupLevel.First;

    /// <summary>The group's phase, in a leader's response to <c>ChangePhase</c>; null from a leader of 0.4.0.</summary>
    [Key(5)] internal PhaseStatus? Phase { get; init; }
}

/// <summary>The capabilities and status that a member has announced to the leader.</summary>
/// <param name="ServerId">The member's id.</param>
public sealed record MemberStatus(ServerId ServerId)
{
    /// <summary>The maximum number of names in <see cref="UnsupportedTypes"/>.</summary>
    public const int MaxNames = 16;

    /// <summary>The RaftAkka version that the member runs; null if it has not announced one yet.</summary>
    [Key(1)] public string? Software { get; init; }

    /// <summary>The highest log entry kind that the member supports (<see cref="EntryKind"/>).</summary>
    [Key(2)] public byte HighestEntryKind { get; init; }

    /// <summary>
    /// The version that the member's state machine supports (<see cref="IVersionedStateMachine"/>).
    /// </summary>
    [Key(3)] public int StateMachineVersion { get; init; }

    /// <summary>
    /// The number of types that the responding node supports but the member does not, counting their list and array types
    /// too.
    /// </summary>
    [Key(4)] public int UnsupportedTypeCount { get; init; }

    /// <summary>
    /// The names of up to <see cref="MaxNames"/> types in the responding node's <c>raft.types</c> that the member does not
    /// support.
    /// </summary>
    [Key(5)] public ImmutableArray<string> UnsupportedTypes { get; init; } = [];

    /// <summary>The reason why the member is not serving clients; null if it is serving or its status is unknown.</summary>
    [Key(6)] public string? NotServing { get; init; }

    /// <summary>The reason why a server that has caught up is not promoted to voter yet; otherwise null.</summary>
    [Key(7)] public string? PendingPromotionReason { get; init; }
}

/// <summary>
/// The successful response to a membership change or a bootstrap: the configuration is in effect and committed.
/// </summary>
/// <param name="Index">The log index of the configuration entry.</param>
/// <param name="Configuration">The resulting configuration.</param>
public sealed record ConfigurationChanged(long Index, Configuration Configuration) : IRaftReply;

/// <summary>
/// Bootstraps a new group with its initial configuration (<c>BootstrapCluster</c> in hashicorp/raft). Send it to one empty
/// server, or send the same request to several; each writes the same first entry. The response is
/// <see cref="ConfigurationChanged"/> once that entry is durable, or <see cref="ConfigurationRefused"/> if the server already
/// has a log, a term or a vote, or is not a voter in the configuration.
/// </summary>
/// <param name="Configuration">The group's initial configuration.</param>
public sealed record Bootstrap(Configuration Configuration) : IRaftRequest;
