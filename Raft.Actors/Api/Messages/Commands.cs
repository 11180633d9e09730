using System.Text;

namespace Raft;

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
/// <remarks>
/// The commands that one actor sends to one client or server are applied in the order sent: a command may fail, but is never
/// applied after a later one. A command with a <see cref="Session"/> is ordered as that session specifies instead.
/// </remarks>
/// <param name="Command">
/// The command: bytes (<c>byte[]</c> or <c>ReadOnlyMemory&lt;byte&gt;</c>), which are copied, or an object of a type listed in
/// <c>raft.types</c>. Like any message, an object must not change after it is sent to an actor. The methods of
/// <see cref="RaftClient"/> copy it.
/// </param>
public sealed record Apply(object Command) : GroupBoundRequest
{
    private const int MaxKeyLength = 512;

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
    /// How long the sender waits for the response, measured from the command's arrival at the leader. If the leader's backlog is
    /// too long for that, it responds with <see cref="Overloaded"/>. Null, the default, stands for 10 seconds.
    /// <see cref="RaftClient"/> sets it automatically.
    /// </summary>
    /// <remarks>
    /// The leader refuses the command if it predicts a wait of more than three quarters of this time. With a typed state machine,
    /// it also refuses an admitted command that has waited that long for its handler. It learns the cost only by running
    /// commands, so it admits a first burst of slow ones. <see cref="RaftClient"/> therefore starts with 64 commands in flight.
    /// </remarks>
    public TimeSpan? Timeout { get; init; }

    /// <summary>
    /// The client session of the command (dissertation 6.3). With a session, the command is applied only once, however often
    /// it is sent, and every duplicate gets the original result. If the session has ended, the response is
    /// <see cref="SessionExpired"/>. If null, every duplicate is applied.
    /// </summary>
    /// <remarks>
    /// A result that exceeds <c>raft.sessions.max-result-bytes</c>, or whose type is not listed in <c>raft.types</c>, is returned
    /// only once. A duplicate then gets <see cref="ResultNotRetained"/>.
    /// </remarks>
    public CommandSession? Session { get; init; }

    /// <summary>
    /// The lowest command version of the group (<see cref="IVersionedStateMachine"/>) at which the command may
    /// be applied; 0, the default, allows any version. While the group's version is lower, the leader responds with
    /// <see cref="CommandNotSupported"/>: the command was not applied, and can be retried once all servers are upgraded.
    /// </summary>
    public int MinimumVersion { get; init; }

    /// <summary>
    /// The parent span of the request, as a W3C <c>traceparent</c> (<c>Activity.Id</c>). The spans of the client and the servers
    /// join its trace. With the default, null, a <see cref="RaftClient"/> or its actor uses the sender's current span.
    /// </summary>
    public string? TraceParent { get; init; }

    /// <summary>
    /// Identifies a command of a <c>TypedStateMachine</c> across processes, with 1 to 512 characters; null for
    /// none. Once it has succeeded, a repeat within <c>raft.transactions.idempotency-retention</c> only returns its result, and
    /// another command with the key gets <see cref="IdempotencyConflict"/>. A command that fails leaves its key unused. Any other
    /// state machine responds with <see cref="InvalidRequest"/>.
    /// </summary>
    /// <remarks>
    /// A key is unique within its group. The stored result counts twice toward <c>raft.transactions.max-bytes</c>. When commands
    /// are compared, the order of the items does not matter in members that are declared as sets, bags or unordered dictionaries.
    /// <para>A repeat still matches after a release that adds a property to the command, or one that changes a default. After
    /// both, or after a change of the result's type, a true repeat can get <see cref="IdempotencyConflict"/>. So deploy such
    /// changes further apart than keys are kept.</para>
    /// </remarks>
    public string? IdempotencyKey { get; init; }

    /// <summary>Why the key is unusable; null if it is usable, or if there is none.</summary>
    internal string? IdempotencyKeyError => IdempotencyKey switch
    {
        null => null,
        { Length: 0 or > MaxKeyLength } key => $"the idempotency key has {key.Length} characters; use 1 to {MaxKeyLength}",

        // UTF-8 turns every half of a surrogate pair into this character, so different keys would become one.
        var key when key.EnumerateRunes().Contains(Rune.ReplacementChar) =>
            "the idempotency key contains U+FFFD or half of a surrogate pair; encode binary keys as hex",
        _ => null,
    };

    /// <summary>The command as an object, once it has reached a server.</summary>
    internal DecodedCommand? Decoded { get; init; }

    /// <summary>Whether the sender lacks <see cref="Role.Operate"/>, which some built-in commands require.</summary>
    internal bool IsRestricted { get; init; }

    /// <summary>Whether an outbox handler sends the command, which a full outbox must admit or it would never drain.</summary>
    internal bool IsFromEffect { get; init; }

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

/// <summary>The consistency level of a <see cref="Read"/>.</summary>
public enum ReadConsistency : byte
{
    /// <summary>
    /// The read reflects every write acknowledged before it started. It uses a read index (dissertation 6.4). The leader
    /// serves it, or the server in the caller's process if that is a voter and keeps up.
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
public sealed record Read(object Query, ReadConsistency Consistency = ReadConsistency.Linearizable) : GroupBoundRequest
{
    /// <summary>The query. Bytes are a copy of those that were given.</summary>
    public object Query { get; init => field = OwnedBytes.TryCopy(value) ?? value; } = OwnedBytes.TryCopy(Query) ?? Query;

    /// <summary>
    /// The maximum staleness of a <see cref="ReadConsistency.Bounded"/> read, measured on the serving node's clock. Null uses
    /// 5 seconds. Must not be negative.
    /// </summary>
    /// <remarks>
    /// The bound needs no synchronized clocks. A server asks the leader for its commit index, and counts from the moment at which
    /// it asked. A read in the second half of the bound makes it ask again in the background.
    /// </remarks>
    public TimeSpan? MaxStaleness { get; init; }

    /// <summary>
    /// The time from the read's arrival at the node after which it fails with <see cref="ReadTimedOut"/>. It waits for
    /// confirmation and for its turn for at most <c>raft.reads.timeout</c>. Only a typed query can be ended while it runs; with
    /// null, that happens after a minute.
    /// </summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>The number by which its client may cancel it; 0 if there is none.</summary>
    internal long Id { get; init; }

    /// <inheritdoc cref="Apply.TraceParent"/>
    public string? TraceParent { get; init; }

    /// <summary>Returns a description with the query's type but not its content.</summary>
    public override string ToString() => $"{nameof(Read)} ({Consistency}) of {PayloadName.Of(Query)}";
}

/// <summary>The successful response to a command or barrier: its entry is committed and applied.</summary>
/// <param name="Index">The log index of the entry.</param>
/// <param name="Term">The term in which the entry was appended.</param>
/// <param name="Result">The state machine's result; null for a barrier.</param>
public sealed record Applied(long Index, long Term, object? Result) : IRaftReply
{
    /// <summary>Returns a description with the result's type but not its content.</summary>
    public override string ToString() => $"{nameof(Applied)} at {Index} of term {Term}: {PayloadName.Of(Result)}";

    internal EncodedResult? Encoded { get; init; }

    /// <summary>Compares the public properties, so that a test can expect a response that it has constructed.</summary>
    public bool Equals(Applied? other) =>
        other is not null && Index == other.Index && Term == other.Term && Equals(Result, other.Result);

    /// <inheritdoc />
    public override int GetHashCode() => HashCode.Combine(Index, Term, Result);
}

/// <summary>The successful response to a <see cref="Read"/>.</summary>
/// <param name="Index">A log index that the queried state had applied; it may have applied more.</param>
/// <param name="Result">The query's result.</param>
public sealed record ReadResult(long Index, object? Result) : IRaftReply
{
    /// <summary>Returns a description with the result's type but not its content.</summary>
    public override string ToString() => $"{nameof(ReadResult)} at {Index}: {PayloadName.Of(Result)}";

    /// <summary>
    /// The state's <see cref="Command.Revision"/>. To watch the changes after this read, start at the next one.
    /// </summary>
    public long Revision => Index + RevisionOffset;

    internal long RevisionOffset { get; init; }

    internal EncodedResult? Encoded { get; init; }

    /// <summary>The history to which the revision refers.</summary>
    internal ChangeSource Source { get; init; }

    /// <summary>
    /// For a <see cref="ReadConsistency.Bounded"/> read, the actual staleness bound: the result reflects every write
    /// committed at least this long before the response, on the node's clock. Null for other reads.
    /// </summary>
    public TimeSpan? Staleness { get; init; }

    /// <summary>Compares the public properties, so that a test can expect a result that it has constructed.</summary>
    public bool Equals(ReadResult? other) => other is not null
        && Index == other.Index && Revision == other.Revision && Staleness == other.Staleness && Equals(Result, other.Result);

    /// <inheritdoc />
    public override int GetHashCode() => HashCode.Combine(Index, Revision, Staleness, Result);
}
