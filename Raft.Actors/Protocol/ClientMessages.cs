namespace Raft.Actors.Protocol;

/// <summary>
/// Marks a request that can be sent to a group's node. The node responds to every request with an <see cref="IRaftReply"/>.
/// </summary>
public interface IRaftRequest;

/// <summary>Marks a response to an <see cref="IRaftRequest"/>.</summary>
public interface IRaftReply;

/// <summary>
/// Replicates a command and applies it to the state machine (dissertation 3.5). The response is <see cref="Applied"/> once
/// the command is committed and applied, or a <see cref="RaftFailure"/> whose <see cref="RaftFailure.Outcome"/> says whether
/// it may still be applied.
/// </summary>
/// <param name="Command">
/// The command: bytes (<c>byte[]</c> or <c>ReadOnlyMemory&lt;byte&gt;</c>), which are copied, or an object of a type listed in
/// <c>raft.types</c>. Like any message, an object must not change after it is sent to an actor. The methods of
/// <see cref="Client.RaftClient"/> copy it.
/// </param>
public sealed record Apply(object Command) : IRaftRequest
{
    private readonly object _command = OwnedBytes.TryCopy(Command) ?? Command;

    /// <summary>The command. Bytes are a copy of those that were given.</summary>
    public object Command
    {
        get => _command;
        init => _command = OwnedBytes.TryCopy(value) ?? value;
    }

    /// <summary>
    /// Opaque bytes that are stored with the command in its log entry and passed to the state machine. They are copied. Empty
    /// by default.
    /// </summary>
    public ReadOnlyMemory<byte> Extensions
    {
        get;
        init => field = value.IsEmpty ? ReadOnlyMemory<byte>.Empty : value.ToArray();
    }

    /// <summary>
    /// How long the command may wait to be <b>accepted</b> into the log while the leader is at its in-flight limit, measured
    /// from its arrival at the leader (the enqueue timeout of hashicorp/raft). It does not limit the time to commit. Null
    /// uses <c>raft.admission.enqueue-timeout</c>; zero means that the command does not wait.
    /// </summary>
    public TimeSpan? EnqueueTimeout { get; init; }

    /// <summary>
    /// The client session of the command (dissertation 6.3). With a session, the command is applied only once, however often
    /// it is sent, and every duplicate gets the original result. If the session has ended, the response is
    /// <see cref="SessionExpired"/>. If null, every duplicate is applied.
    /// </summary>
    public CommandSession? Session { get; init; }

    /// <summary>
    /// The lowest command version of the group (<see cref="StateMachine.IVersionedStateMachine"/>) at which the command may
    /// be applied; 0, the default, allows any version. While the group's version is lower, the leader responds with
    /// <see cref="Unavailable"/>: the command was not applied, and can be retried once all servers are upgraded.
    /// </summary>
    public int MinimumVersion { get; init; }

    /// <summary>
    /// The parent span of the command, as a W3C <c>traceparent</c> (<c>Activity.Current.Id</c>). The stages of replication
    /// are recorded as its child spans. <see cref="Client.RaftClient"/> sets it automatically. If null, the command is not
    /// traced.
    /// </summary>
    public string? TraceParent { get; init; }

    /// <summary>The command as an object, if it is small and came from another process.</summary>
    internal DecodedCommand? Decoded { get; init; }

    /// <summary>Whether the sender lacks <see cref="Role.Operate"/>, which some built-in commands require.</summary>
    internal bool IsRestricted { get; init; }

    /// <summary>Sets the command without copying it, for bytes that nobody will change.</summary>
    internal object OwnedCommand
    {
        init => _command = value;
    }

    /// <summary>
    /// Returns a description with the command's type but not its content, because dead letter logs print messages.
    /// </summary>
    public override string ToString() =>
        $"{nameof(Apply)} of {PayloadName.Of(Command)}{(Session is null ? string.Empty : $" in {Session}")}";
}

/// <summary>
/// Waits until the leader has applied all earlier log entries. The response is <see cref="Applied"/> with no result, or a
/// <see cref="RaftFailure"/>.
/// </summary>
public sealed record ApplyBarrier : IRaftRequest
{
    /// <summary>How long the barrier may wait to be accepted into the log; see <see cref="Apply.EnqueueTimeout"/>.</summary>
    public TimeSpan? EnqueueTimeout { get; init; }
}

/// <summary>
/// Verifies that the receiving node is still the leader. The response is <see cref="LeaderVerified"/> once a quorum has
/// confirmed its leadership after the request arrived, or a <see cref="RaftFailure"/>.
/// </summary>
public sealed record VerifyLeader : IRaftRequest;

/// <summary>The consistency level of a <see cref="Read"/>.</summary>
public enum ReadConsistency : byte
{
    /// <summary>
    /// The read reflects every write acknowledged before it started. The leader serves it, using a read index (dissertation
    /// 6.4).
    /// </summary>
    Linearizable = 0,

    /// <summary>
    /// The read reflects whatever the receiving node has applied, which may be arbitrarily old. Any node serves it
    /// immediately, even during a network partition.
    /// </summary>
    Stale = 1,

    /// <summary>
    /// As consistent as <see cref="Linearizable"/>, but served by the receiving server. That server requests one read index
    /// from the leader for all waiting reads, and responds once it has applied that index (dissertation 6.4).
    /// </summary>
    Follower = 2,

    /// <summary>
    /// As consistent as <see cref="Linearizable"/>, provided that clock drift stays within <c>raft.reads.max-clock-drift</c>.
    /// The leader serves it immediately while it holds a leader lease (dissertation 6.4.1). Without a valid lease, or with
    /// <c>raft.reads.lease = off</c>, it is served as <see cref="Linearizable"/>.
    /// </summary>
    Lease = 3,

    /// <summary>
    /// The read reflects every write committed at least <see cref="Read.MaxStaleness"/> before the response. Any node serves
    /// it, without contacting the leader if it knows that it is fresh enough. Otherwise it requests a read index first, and
    /// responds with <see cref="TooStale"/> if it still cannot meet the bound.
    /// </summary>
    Bounded = 4,
}

/// <summary>
/// Runs a query against the state machine without writing a log entry (dissertation 6.4). The response is
/// <see cref="ReadResult"/> or a <see cref="RaftFailure"/>.
/// </summary>
/// <param name="Query">
/// The query: bytes, or an object of a type listed in <c>raft.types</c>, as for <see cref="Apply"/>.
/// </param>
/// <param name="Consistency">The consistency level. The default is <see cref="ReadConsistency.Linearizable"/>.</param>
public sealed record Read(object Query, ReadConsistency Consistency = ReadConsistency.Linearizable) : IRaftRequest
{
    /// <summary>The query. Bytes are a copy of those that were given.</summary>
    public object Query { get; init => field = OwnedBytes.TryCopy(value) ?? value; } = OwnedBytes.TryCopy(Query) ?? Query;

    /// <summary>
    /// The maximum staleness of a <see cref="ReadConsistency.Bounded"/> read, measured on the serving node's clock. Null uses
    /// <c>raft.reads.max-staleness</c>. Must not be negative.
    /// </summary>
    public TimeSpan? MaxStaleness { get; init; }

    /// <summary>
    /// How long the read may wait for confirmation, measured from its arrival at the node, before it fails with
    /// <see cref="ReadTimedOut"/>. Null uses <c>raft.reads.timeout</c>, which is also the maximum: a longer value is capped.
    /// </summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>Returns a description with the query's type but not its content.</summary>
    public override string ToString() => $"{nameof(Read)} ({Consistency}) of {PayloadName.Of(Query)}";
}

/// <summary>Requests the current leader. Any node responds immediately with <see cref="LeaderInfo"/>.</summary>
public sealed record GetLeader : IRaftRequest;

/// <summary>Requests a node's status. Any node responds immediately with <see cref="RaftStatus"/>.</summary>
public sealed record GetStatus : IRaftRequest;

/// <summary>
/// Shuts the node down gracefully. The node responds to its pending requests, and then with <see cref="ShutdownComplete"/>. A
/// request from another process is rejected with <see cref="InvalidRequest"/> unless <c>raft.accept-remote-shutdown</c> is
/// on.
/// </summary>
public sealed record Shutdown : IRaftRequest
{
    /// <summary>
    /// Whether the request came from another process. The sender's path is no evidence, because a remote sender can name any
    /// local actor.
    /// </summary>
    internal bool IsRemote { get; init; }

    /// <summary>
    /// Whether the actor system is stopping too. Until it has stopped, requests are rejected immediately with
    /// <see cref="ShuttingDown"/>.
    /// </summary>
    internal bool IsSystemShutdown { get; init; }
}

/// <summary>The successful response to a command or barrier: its entry is committed and applied.</summary>
/// <param name="Index">The log index of the entry.</param>
/// <param name="Term">The term in which the entry was appended.</param>
/// <param name="Result">The state machine's result; null for a barrier.</param>
public sealed record Applied(long Index, long Term, object? Result) : IRaftReply
{
    /// <summary>Returns a description with the result's type but not its content.</summary>
    public override string ToString() => $"{nameof(Applied)} at {Index} of term {Term}: {PayloadName.Of(Result)}";
}

/// <summary>The successful response to a <see cref="Read"/>.</summary>
/// <param name="Index">A log index that the queried state had applied; it may have applied more.</param>
/// <param name="Result">The query's result.</param>
public sealed record ReadResult(long Index, object? Result) : IRaftReply
{
    /// <summary>Returns a description with the result's type but not its content.</summary>
    public override string ToString() => $"{nameof(ReadResult)} at {Index}: {PayloadName.Of(Result)}";

    /// <summary>
    /// The state's <see cref="StateMachine.Command.Revision"/>. To watch the changes after this read, start at the next one.
    /// </summary>
    public long Revision => Index + RevisionOffset;

    internal long RevisionOffset { get; init; }

    /// <inheritdoc cref="ChangesRead.GroupIdentity"/>
    internal string? GroupIdentity { get; init; }

    /// <summary>
    /// For a <see cref="ReadConsistency.Bounded"/> read, the actual staleness bound: the result reflects every write
    /// committed at least this long before the response, on the node's clock. Null for other reads.
    /// </summary>
    public TimeSpan? Staleness { get; init; }
}

/// <summary>
/// The successful response to <see cref="VerifyLeader"/>: the node was the leader at some point after the request arrived.
/// </summary>
/// <param name="Term">The leader's term.</param>
/// <param name="CommitIndex">
/// The commit index at the time of confirmation, which is at least the commit index when the request arrived.
/// </param>
public sealed record LeaderVerified(long Term, long CommitIndex) : IRaftReply;

/// <summary>The response to <see cref="GetLeader"/>: the leader as known to the responding node.</summary>
/// <param name="Term">The node's current term.</param>
/// <param name="LeaderId">The leader's id; none if no leader is known.</param>
/// <param name="LeaderAddress">
/// The address that the leader's messages come from, which may be newer than the one in the configuration; null if unknown.
/// </param>
public sealed record LeaderInfo(long Term, ServerId LeaderId, string? LeaderAddress) : IRaftReply;

/// <summary>The response to <see cref="Shutdown"/>: the node has stopped, and its journal is closed.</summary>
public sealed record ShutdownComplete : IRaftReply;

/// <summary>A server's role (dissertation, figure 3.3, with the pre-vote of 9.6).</summary>
public enum RaftRole : byte
{
    /// <summary>The server is replaying its journal, and does not participate in the group yet.</summary>
    Recovering = 0,

    /// <summary>The server follows a leader, or is waiting for one.</summary>
    Follower = 1,

    /// <summary>The server is running a pre-vote to learn whether it could win an election.</summary>
    PreCandidate = 2,

    /// <summary>The server is requesting votes in an election.</summary>
    Candidate = 3,

    /// <summary>The server is the leader.</summary>
    Leader = 4,
}

/// <summary>The response to <see cref="GetStatus"/>: a node's state, for monitoring and tests.</summary>
/// <param name="Group">The group's name.</param>
/// <param name="ServerId">The server's id.</param>
/// <param name="Role">The server's role.</param>
/// <param name="Term">The current term.</param>
/// <param name="VotedFor">
/// The candidate that received this server's vote in the current term; none if it has not voted.
/// </param>
/// <param name="LeaderId">The leader's id; none if no leader is known.</param>
/// <param name="LeaderAddress">
/// The address that the leader's messages come from, which may be newer than the one in the configuration; null if unknown.
/// </param>
/// <param name="CommitIndex">The index of the last entry known to be committed.</param>
/// <param name="LastApplied">The index of the last entry that the state machine has applied.</param>
/// <param name="FirstLogIndex">The index of the first entry in the log.</param>
/// <param name="LastLogIndex">The index of the last entry in the log.</param>
/// <param name="LastLogTerm">The term of the last entry in the log.</param>
/// <param name="DurableIndex">The index of the last entry that is durable in the journal.</param>
/// <param name="Configuration">The current configuration.</param>
/// <param name="InFlight">On a leader, the number of commands accepted but not yet applied.</param>
/// <param name="LastLeaderContact">On a follower, the time since the last leader contact; null if there was none.</param>
/// <param name="Followers">On a leader, the replication status of each follower; otherwise empty.</param>
public sealed record RaftStatus(
    string Group,
    ServerId ServerId,
    RaftRole Role,
    long Term,
    ServerId VotedFor,
    ServerId LeaderId,
    string? LeaderAddress,
    long CommitIndex,
    long LastApplied,
    long FirstLogIndex,
    long LastLogIndex,
    long LastLogTerm,
    long DurableIndex,
    Configuration Configuration,
    int InFlight,
    TimeSpan? LastLeaderContact,
    ImmutableArray<FollowerStatus> Followers) : IRaftReply
{
    /// <summary>The latest complete snapshot.</summary>
    public SnapshotStatus Snapshot { get; init; } = SnapshotStatus.None;

    /// <summary>The manual snapshot restore in progress; null if there is none.</summary>
    public RestoreStatus? Restore { get; init; }

    /// <summary>The group's identity; none until the server has learned it.</summary>
    public GroupIdentity Identity { get; init; }

    /// <summary>The identity of the server's journal.</summary>
    public JournalIdentity Journal { get; init; }

    /// <summary>The reason why the node is not serving clients; null if it is serving.</summary>
    public string? NotServing { get; init; }

    /// <summary>The library version that the node runs; null if it does not report one.</summary>
    public string? Software { get; init; }

    /// <summary>
    /// The entry at which the state machine keeps throwing, which leaves the node running without a state; null if there is
    /// none.
    /// </summary>
    public StateMachineFailure? Failure { get; init; }

    /// <summary>On a leader, the latency of recent commands; null if there were none.</summary>
    public CommandTimes? CommandTimes { get; init; }

    /// <summary>
    /// Whether the group is quiescent and sends no heartbeats of its own (<c>raft.quiesce-after</c>). The time since the last
    /// contact is then reported as zero for each server covered by coalesced heartbeats.
    /// </summary>
    public bool IsQuiescent { get; init; }

    /// <summary>The server's state machine, build and runtime; null if it does not report them.</summary>
    public ServerBuild? Build { get; init; }

    /// <summary>The result of the last replica consistency check, and any known damage or divergence of the state.</summary>
    public IntegrityStatus Integrity { get; init; } = IntegrityStatus.Unchecked;
}

/// <summary>
/// The latency of the last 100 commands, from being appended to the leader's log until being applied to its state machine.
/// </summary>
/// <param name="Median">The median latency.</param>
/// <param name="Slowest">The maximum latency.</param>
public sealed record CommandTimes(TimeSpan Median, TimeSpan Slowest);

/// <summary>
/// The entry at which a state machine threw, and threw again after the node restarted. As a last resort, skip it with
/// <see cref="SkipEntry"/>.
/// </summary>
/// <param name="Index">The index of the entry.</param>
/// <param name="Term">The term of the entry.</param>
/// <param name="Reason">The message of the exception.</param>
public sealed record StateMachineFailure(long Index, long Term, string Reason);

/// <summary>The leader's view of a follower's replication progress.</summary>
/// <param name="ServerId">The follower's id.</param>
/// <param name="State">The replication mode used for the follower.</param>
/// <param name="MatchIndex">The highest index up to which the follower's log is known to match the leader's.</param>
/// <param name="NextIndex">The index of the next entry to send.</param>
/// <param name="LastContact">The time since the follower last responded; null if it has not responded in this term.</param>
public sealed record FollowerStatus(
    ServerId ServerId, ProgressState State, long MatchIndex, long NextIndex, TimeSpan? LastContact)
{
    /// <summary>The snapshot transfer to the follower that is in progress; null if there is none.</summary>
    public SnapshotTransfer? Transfer { get; init; }

    /// <summary>The library version that the follower has announced; null if it has announced none in this term.</summary>
    public string? Software { get; init; }

    /// <summary>
    /// The number of types that the leader supports but the follower does not, according to its announcement.
    /// </summary>
    public int UnsupportedTypeCount { get; init; }

    /// <summary>The follower's state machine, build and runtime; null if it has not announced them in this term.</summary>
    public ServerBuild? Build { get; init; }
}

/// <summary>
/// A placeholder for a received request that could not be deserialized, because of an unlisted type or malformed bytes. The
/// node logs it, responds with <see cref="InvalidRequest"/> and changes nothing. It is never sent.
/// </summary>
/// <param name="Reason">The deserialization error.</param>
internal sealed record UnreadableRequest(string Reason) : IRaftRequest;
