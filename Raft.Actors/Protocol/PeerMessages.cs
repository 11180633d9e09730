namespace Raft.Actors.Protocol;

/// <summary>
/// The header of every message between the servers of a group. The wire layout of its parameters never changes, so a
/// receiver of any version can report which sender it rejected and why.
/// </summary>
/// <param name="Version">The protocol version; see <see cref="ProtocolVersion"/>.</param>
/// <param name="Group">The name of the group.</param>
/// <param name="From">The sending server.</param>
/// <param name="To">The intended receiver. Its address may since have been reassigned to another server.</param>
/// <param name="Term">The sender's term; in a pre-vote, the term in which it would campaign.</param>
internal sealed record PeerHeader(byte Version, string Group, ServerId From, ServerId To, long Term)
{
    /// <summary>The identities of the group and of both servers' journals.</summary>
    public PeerIdentity Identity { get; init; } = PeerIdentity.None;

    /// <summary>The identity of the sender's journal.</summary>
    public JournalIdentity Journal => Identity.Sender;
}

/// <summary>The identities of a message's sender and receiver.</summary>
/// <param name="Group">The group's identity; none until the sender is certain of it.</param>
/// <param name="Sender">The identity of the sender's journal.</param>
/// <param name="Receiver">
/// The identity of the receiver's journal according to the sender's configuration; none if unknown.
/// </param>
internal sealed record PeerIdentity(GroupIdentity Group, JournalIdentity Sender, JournalIdentity Receiver)
{
    /// <summary>The identities in a message that belongs to no single group, or whose version is unknown.</summary>
    public static PeerIdentity None { get; } = new(default, default, default);

    /// <summary>The hash of the sender's state machine name; 0 until the sender has created its state machine.</summary>
    public ulong StateMachine { get; init; }

    /// <summary>The forced recoveries in the sender's log.</summary>
    public RecoveryHistory Recoveries { get; init; } = RecoveryHistory.None;

    public bool HasDifferentStateMachineThan(PeerIdentity other) =>
        StateMachine != 0 && other.StateMachine != 0 && other.StateMachine != StateMachine;
}

/// <summary>Versions of the peer protocol.</summary>
internal static class ProtocolVersion
{
    /// <summary>The protocol version that this library sends.</summary>
    public const byte Current = 18;

    /// <summary>Returns whether this library can read messages of the given protocol version.</summary>
    public static bool IsSupported(byte version) => version == Current;
}

/// <summary>A message from one server of a group to another.</summary>
internal interface IPeerMessage
{
    /// <summary>The sender, receiver, group, term and protocol version.</summary>
    PeerHeader Header { get; }
}

/// <summary>
/// A response to a peer's message. A server that is still catching up and does not yet have its group's identity may send
/// responses, but not requests.
/// </summary>
internal interface IPeerResponse : IPeerMessage;

/// <summary>
/// A message of an unsupported protocol version, of which only the header could be read. It is rejected and logged.
/// </summary>
/// <param name="Header">The message header.</param>
/// <param name="Manifest">The manifest that identifies the claimed message type.</param>
internal sealed record UnknownVersionMessage(PeerHeader Header, string Manifest) : IPeerMessage;

/// <summary>
/// Asks whether the sender could win an election, without incrementing any server's term (pre-vote, dissertation 9.6).
/// </summary>
/// <param name="Header">The header, with the term in which the sender would campaign.</param>
/// <param name="LastLogIndex">The index of the sender's last entry.</param>
/// <param name="LastLogTerm">The term of the sender's last entry.</param>
internal sealed record RequestPreVote(PeerHeader Header, long LastLogIndex, long LastLogTerm) : IPeerMessage;

/// <summary>The response to <see cref="RequestPreVote"/>.</summary>
/// <param name="Header">The header, with the responder's own term.</param>
/// <param name="CampaignTerm">The term in the request, used to detect stale responses.</param>
/// <param name="Granted">Whether the responder would vote for the requester.</param>
internal sealed record PreVoteResponse(PeerHeader Header, long CampaignTerm, bool Granted) : IPeerResponse;

/// <summary>The RequestVote RPC (figure 2).</summary>
/// <param name="Header">The header, with the candidate's term.</param>
/// <param name="LastLogIndex">The index of the candidate's last entry.</param>
/// <param name="LastLogTerm">The term of the candidate's last entry.</param>
/// <param name="LeadershipTransfer">
/// Whether the leader requested this election, so that followers may vote even though they still receive its heartbeats
/// (dissertation 3.10).
/// </param>
internal sealed record RequestVote(PeerHeader Header, long LastLogIndex, long LastLogTerm, bool LeadershipTransfer)
    : IPeerMessage;

/// <summary>The response to <see cref="RequestVote"/>. A granted vote is durable before the response is sent.</summary>
/// <param name="Header">The header, with the voter's term.</param>
/// <param name="Granted">Whether the voter voted for the candidate in that term.</param>
internal sealed record VoteResponse(PeerHeader Header, bool Granted) : IPeerResponse;

/// <summary>
/// The AppendEntries RPC (figure 2). Without entries, it propagates the commit index or probes the follower's
/// log.
/// </summary>
/// <param name="Header">The header, with the leader's term.</param>
/// <param name="Sequence">The replicator's sequence number for this message, echoed in the response.</param>
/// <param name="PrevLogIndex">The index immediately preceding the first entry.</param>
/// <param name="PrevLogTerm">The term of the entry at <paramref name="PrevLogIndex"/>.</param>
/// <param name="Entries">The entries to append; may be empty.</param>
/// <param name="LeaderCommit">The leader's commit index.</param>
internal sealed record AppendEntries(
    PeerHeader Header,
    long Sequence,
    long PrevLogIndex,
    long PrevLogTerm,
    ImmutableArray<LogEntry> Entries,
    long LeaderCommit) : IPeerMessage
{
    /// <summary>The trace context of one of the entries (<see cref="Apply.TraceParent"/>); null if none is traced.</summary>
    public string? TraceParent { get; init; }
}

/// <summary>
/// The response to <see cref="AppendEntries"/>. Success is reported only after the entries and the term are durable.
/// </summary>
/// <param name="Header">The header, with the follower's term.</param>
/// <param name="Sequence">The sequence number of the request.</param>
/// <param name="Success">Whether the follower's log matched at the previous entry.</param>
/// <param name="MatchIndex">On success, the highest index at which the follower's log is known to match the leader's.</param>
/// <param name="ConflictTerm">
/// On a mismatch, the term of the follower's entry at the previous index; 0 if its log is too short.
/// </param>
/// <param name="ConflictIndex">
/// On a mismatch, the first index of that term in the follower's log, or the index after its last entry.
/// </param>
/// <param name="NeedsSnapshot">
/// Whether the follower requests a snapshot, because it lost its state and cannot rebuild it from its own log.
/// </param>
internal sealed record AppendEntriesResponse(
    PeerHeader Header,
    long Sequence,
    bool Success,
    long MatchIndex,
    long ConflictTerm,
    long ConflictIndex,
    bool NeedsSnapshot = false) : IPeerResponse;

/// <summary>
/// The leader's liveness signal. It is sent separately from AppendEntries, so it never waits for entries or disk writes.
/// </summary>
/// <param name="Header">The header, with the leader's term.</param>
/// <param name="Sequence">The sequence number, per follower and term, echoed in the response.</param>
internal sealed record Heartbeat(PeerHeader Header, long Sequence) : IPeerMessage
{
    /// <summary>The digest of the leader's copy of this follower's capabilities; 0 if it has none.</summary>
    public ulong KnownCapabilities { get; init; }

    /// <summary>
    /// The revision of the leader's copy of this follower's integrity report; 0 if it has none, null if it does not request
    /// one.
    /// </summary>
    public ulong? KnownReport { get; init; }

    /// <summary>
    /// Whether the leader's own state is damaged or has diverged, so that it cannot repair other replicas.
    /// </summary>
    public bool IsLeaderUntrusted { get; init; }

    /// <summary>
    /// Whether the leader serves lease reads, so that the follower must not vote for a heartbeat timeout even if the leader seems
    /// to be gone.
    /// </summary>
    public bool ClaimsLease { get; init; }

    /// <summary>The index of the last entry that the leader has applied, by which the follower measures its lag.</summary>
    public long LeaderApplied { get; init; }

    /// <summary>
    /// The lowest number of stored items that any serving member's release cannot use (<see cref="ReleaseFitness.Findings"/>); 0
    /// while it is unknown. A follower compares its own number with it, to decide whether it may become ready.
    /// </summary>
    public long FewestFindings { get; init; }
}

/// <summary>The response to <see cref="Heartbeat"/>.</summary>
/// <param name="Header">
/// The header, with the follower's term. A higher term than the leader's makes the leader step down.
/// </param>
/// <param name="Sequence">The sequence number of the heartbeat.</param>
internal sealed record HeartbeatResponse(PeerHeader Header, long Sequence) : IPeerResponse
{
    /// <summary>The digest of the follower's capabilities.</summary>
    public ulong CapabilitiesDigest { get; init; }

    /// <summary>The follower's capabilities, if the leader does not have them yet; otherwise null.</summary>
    public Capabilities? Capabilities { get; init; }

    /// <summary>
    /// The reason why the follower cannot serve clients (for example, its state machine has no state); null if it can.
    /// </summary>
    public string? NotServing { get; init; }

    /// <summary>The progress of the follower's state machine; null if not reported.</summary>
    public StateReport? State { get; init; }

    /// <summary>The revision of the follower's integrity report; null if the leader did not request it.</summary>
    public ulong? ReportRevision { get; init; }

    /// <summary>The integrity report, if the leader does not have this revision yet; otherwise null.</summary>
    public ReplicaReport? Report { get; init; }

    /// <summary>The follower's disk space if it is down to its reserve; otherwise null.</summary>
    public DiskSpace? LowDisk { get; init; }
}

/// <summary>
/// Instructs a fully caught-up follower to start an election immediately (leadership transfer, dissertation 3.10). There is
/// no response.
/// </summary>
/// <param name="Header">The header, with the leader's term. A follower in a different term ignores the message.</param>
internal sealed record TimeoutNow(PeerHeader Header) : IPeerMessage;

/// <summary>
/// A client request that a follower forwards to the leader. Its <see cref="ForwardingMode"/> determines the response's route.
/// </summary>
/// <param name="Header">The header, with the follower's term.</param>
/// <param name="Request">The client's request. It is never forwarded a second time.</param>
internal sealed record ForwardedRequest(PeerHeader Header, IRaftRequest Request) : IPeerMessage
{
    /// <summary>The position of a command without a session among the follower's requests; otherwise null.</summary>
    public ForwardPosition? Position { get; init; }
}

/// <summary>The position of a request among those that a follower has forwarded.</summary>
/// <param name="Incarnation">A random number that changes when the follower's node restarts.</param>
/// <param name="Number">Increases with each request of that incarnation.</param>
internal readonly record struct ForwardPosition(long Incarnation, long Number);
