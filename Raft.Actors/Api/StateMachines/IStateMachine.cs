namespace Raft;

/// <summary>A committed command, as passed to <see cref="IStateMachine.Apply"/>.</summary>
/// <param name="Index">The command's log index. Indexes increase strictly, but may have gaps.</param>
/// <param name="Term">The term in which the leader appended the command.</param>
/// <param name="Bytes">
/// The payload if the command was sent as bytes; otherwise empty. The bytes are immutable, but they are a slice that keeps a
/// whole message in memory, so copy any part that the state retains.
/// </param>
/// <param name="Value">
/// The payload if the command was sent as an object of a type listed in <c>raft.types</c>; otherwise <see langword="null"/>.
/// </param>
/// <param name="Extensions">Opaque bytes that the sender attached to the command.</param>
/// <param name="Timestamp">
/// The time at which the leader appended the command, in milliseconds since the Unix epoch. It is the same on every replica.
/// A term starts at the leader's wall clock time, which may be wrong, but never before the previous entry; within a term it
/// advances by the leader's monotonic clock. To measure durations, use <see cref="LogTime"/>.
/// </param>
public readonly record struct Command(
    long Index,
    long Term,
    ReadOnlyMemory<byte> Bytes,
    object? Value,
    ReadOnlyMemory<byte> Extensions,
    long Timestamp)
{
    /// <summary>
    /// The state machine version by which to interpret the command (see <see cref="IVersionedStateMachine"/>), or 0 if the
    /// group has none. It is the group's version at the command's log index, and is the same on every replica and in every
    /// replay.
    /// </summary>
    public int Version { get; init; }

    /// <summary>
    /// The group's log time at this command: the total time for which the group has had a leader, in milliseconds. Use it for
    /// timeouts and expiry.
    /// </summary>
    /// <remarks>
    /// Log time is the same on every replica and never decreases. It advances by the leaders' monotonic clocks, so wall
    /// clock changes do not affect it. It goes on across a change of leader, but counts at most 5 s of an outage.
    /// <para>Each group has its own log time. Restoring a backup raises it to the backup's, if that is higher.</para>
    /// </remarks>
    public long LogTime { get; init; }

    /// <summary>
    /// A number that increases with every command and is never used again. Use it for versions and fencing tokens. It starts
    /// from the clock in each <see cref="Epoch"/>, whereas a new or rewound group reuses every <see cref="Index"/>.
    /// </summary>
    public long Revision => Index + RevisionOffset;

    internal long RevisionOffset { get; init; }

    /// <summary>The group's level at this entry, on which a built-in state machine bases any change of meaning.</summary>
    internal int Level { get; init; }
}

/// <summary>
/// A low-level state machine. Each server creates its own instance from a factory, and every instance receives the same
/// commands in the same order. The rules below do not apply to the handlers of a <c>TypedStateMachine</c>.
/// </summary>
/// <remarks>
/// Calls are never concurrent, so an implementation needs no locks. They do arrive on varying threads of the state machine
/// dispatcher, so do not rely on thread affinity.
/// <para><see cref="Apply"/> must be deterministic. The state and the result may depend only on the commands, and not on a
/// local clock, random numbers or the order of an unordered collection.</para>
/// <para>Validate every command, and report a rejection, such as insufficient funds or a missing key, as a <b>result</b>. An
/// exception means that the state can no longer be trusted: the replica discards the instance, and the node restarts with
/// backoff and rebuilds the state from the log, so that replicas never diverge. A command that throws on every replica stops
/// the group at that index until the software is fixed or an operator makes the group skip it (docs/internals/recovery.md,
/// State machine failures).</para>
/// </remarks>
/// <example>
/// A replicated counter:
/// <code>
/// public sealed class Counter : IStateMachine
/// {
///     private long _value;
///
///     public object? Apply(in Command command) => command.Bytes.Length == sizeof(int)
///         ? _value += BitConverter.ToInt32(command.Bytes.Span)
///         : "rejected: a command must be four bytes";
///
///     public object? Query(object query) => _value;
///
///     public IStateMachineSnapshot TakeSnapshot() =>
///         new StreamSnapshot(stream => new BinaryWriter(stream).Write(_value));
///
///     public IStateMachineRestore BeginRestore() =>
///         StreamRestore.Of(stream => new BinaryReader(stream).ReadInt64(), value => _value = value);
/// }
/// </code>
/// </example>
public interface IStateMachine
{
    /// <summary>Applies a committed command to the state. Must be deterministic.</summary>
    /// <param name="command">The command to apply.</param>
    /// <returns>
    /// The result for the client: <see langword="null"/>, bytes (<c>byte[]</c> or <c>ReadOnlyMemory&lt;byte&gt;</c>), or an
    /// object of a type listed in <c>raft.types</c>.
    /// </returns>
    /// <remarks>
    /// An exception discards this instance and restarts the node. To reject a command, return a result instead.
    /// </remarks>
    object? Apply(in Command command);

    /// <summary>
    /// Applies several commands in order. The default implementation calls <see cref="Apply"/> for each. Override it if a
    /// batch is cheaper, for example with one database transaction for all commands.
    /// </summary>
    /// <param name="commands">The commands, in log order.</param>
    /// <param name="results">Receives each command's result at the command's position.</param>
    void ApplyBatch(ReadOnlySpan<Command> commands, Span<object?> results)
    {
        for (var i = 0; i < commands.Length; i++)
        {
            results[i] = Apply(in commands[i]);
        }
    }

    /// <summary>Evaluates a query against the current state (dissertation 6.4). Must not change the state.</summary>
    /// <param name="query">
    /// The query: bytes (<c>ReadOnlyMemory&lt;byte&gt;</c>) or an object of a type listed in <c>raft.types</c>.
    /// </param>
    /// <returns>The result for the client: bytes or an object of a listed type.</returns>
    /// <remarks>An exception is reported to the client that sent the query, and has no other effect.</remarks>
    object? Query(object query);

    /// <summary>
    /// Captures a point-in-time view of the current state (dissertation 5.1). Return quickly, because no commands are applied
    /// during the call.
    /// </summary>
    /// <returns>
    /// The view. The library reads it on a background thread, concurrently with later calls to <see cref="Apply"/>, and then
    /// disposes it.
    /// </returns>
    /// <remarks>An exception fails only this snapshot.</remarks>
    IStateMachineSnapshot TakeSnapshot();

    /// <summary>Starts replacing the entire state with a snapshot. At most one restore is in progress at a time.</summary>
    /// <returns>The object that receives the snapshot's blocks.</returns>
    /// <remarks>
    /// The current state continues to serve queries, and possibly commands, until <see cref="IStateMachineRestore.Complete"/>
    /// is called. The library also restores snapshots into a second instance, to try them, so change nothing outside this one.
    /// </remarks>
    IStateMachineRestore BeginRestore();
}
