namespace Raft;

/// <summary>
/// A state machine that stores its state on disk, so that the state can be larger than memory (dissertation 5.2). After a
/// restart it resumes from its last commit. Taking a snapshot only syncs the state instead of copying it, and the leader
/// streams its state to a lagging server (docs/guide/state-on-disk.md).
/// </summary>
/// <remarks>
/// The state machine behaves like one open transaction. <see cref="IStateMachine.Apply"/> and a completed restore change the
/// state within it, <see cref="IStateMachine.Query"/> sees those changes, and only <see cref="Commit"/> ends it. A crash or
/// <see cref="IDisposable.Dispose"/> discards uncommitted changes, which are then replayed from the Raft log.
/// <para>The library commits before it takes a view and before it starts a restore. During a restore, it applies no commands
/// and starts no queries. A restore that is disposed without being completed must roll back to that commit.</para>
/// <para>Before a backup is restored, a second instance tries it in a temporary directory while the first keeps running. Two
/// instances must therefore share no files and no mutable objects.</para>
/// <para>After an exception, the library disposes the state machine and opens a new instance. <see cref="Sync"/>, views,
/// scrubs and the delegates returned by <see cref="BeginQuery"/> run concurrently on other threads, and all finish before
/// disposal.</para>
/// <para>A transfer to a lagging server starts again if a snapshot takes over a minute to produce one block. Each new attempt
/// allows twice as long.</para>
/// </remarks>
public interface IDurableStateMachine : IStateMachine, IDisposable
{
    /// <summary>Opens the state at its last commit, or creates an empty state. Called before any other member.</summary>
    /// <param name="directory">An existing directory that is reserved for this server's state.</param>
    /// <returns>
    /// The bookmark (the library's opaque recovery data) that was passed to the last <see cref="Commit"/>, or an empty buffer
    /// for a new state.
    /// </returns>
    /// <remarks>
    /// The library commits and syncs a new state at once. If the directory had files and there is no bookmark, it treats the
    /// state as damaged.
    /// </remarks>
    ReadOnlyMemory<byte> Open(string directory);

    /// <summary>
    /// Atomically stores all changes since the last commit, together with a bookmark from which the library resumes after a
    /// restart.
    /// </summary>
    /// <param name="bookmark">
    /// The library's own state: the last applied entry, log time, client sessions and the progress of a restore. Store it
    /// unmodified. The library never changes the buffer.
    /// </param>
    /// <remarks>
    /// The method need not fsync. After a power failure, the state may revert to any commit since the last
    /// <see cref="Sync"/>.
    /// </remarks>
    void Commit(ReadOnlyMemory<byte> bookmark);

    /// <summary>
    /// Blocks until all earlier commits are durable, including those of a previous process. The library then compacts their
    /// log entries.
    /// </summary>
    /// <remarks>Usually called on a background thread, concurrently with later commands, commits and restores.</remarks>
    void Sync();

    /// <summary>
    /// Describes the current state, so that the leader's <see cref="TakeChanges"/> can produce an incremental snapshot.
    /// </summary>
    /// <returns>
    /// A description of at most 1 KiB. The default implementation returns an empty buffer, which requests the full state.
    /// </returns>
    ReadOnlyMemory<byte> Mark() => default;

    /// <summary>
    /// Takes an incremental snapshot for a server that has an earlier state of the same log. The default implementation takes
    /// a full snapshot.
    /// </summary>
    /// <param name="mark">The value that <see cref="Mark"/> returned on the receiving server. Never empty.</param>
    /// <returns>
    /// A view of the changes. Its blocks are passed to the receiver's <see cref="IStateMachine.BeginRestore"/>, so they must
    /// be distinguishable from those of a full snapshot.
    /// </returns>
    IStateMachineSnapshot TakeChanges(ReadOnlyMemory<byte> mark) => TakeSnapshot();

    /// <summary>Offloads a query that may block on disk I/O, so that it does not delay commands.</summary>
    /// <param name="query">The query, as for <see cref="IStateMachine.Query"/>.</param>
    /// <returns>
    /// A delegate that computes the result, or <see langword="null"/> (the default) to run <see cref="IStateMachine.Query"/>
    /// instead.
    /// </returns>
    /// <remarks>
    /// The library commits, and then runs the delegate on another thread, concurrently with later commands, restores and
    /// other queries. The delegate may read that commit or any later one.
    /// </remarks>
    Func<object?>? BeginQuery(object query) => null;

    /// <summary>
    /// Reads and verifies all stored data, so that damage is detected while other replicas still have intact copies.
    /// </summary>
    /// <returns>
    /// A lazy sequence that yields the number of bytes read in each step. The default implementation verifies nothing.
    /// </returns>
    /// <exception cref="StateDamagedException">A step found damaged data.</exception>
    /// <remarks>
    /// The call itself must return quickly. The sequence is enumerated on another thread, concurrently with later commands,
    /// commits and restores, and is throttled to <c>raft.integrity.scrub-bytes-per-second</c>. A pass may take hours, so do
    /// not hold a transaction or lock between steps.
    /// </remarks>
    IEnumerable<long> Scrub() => [];

    /// <summary>
    /// Returns some of the space of deleted data to the file system, without changing the state or its bookmark.
    /// </summary>
    /// <returns>True if another call can release more. The default implementation releases nothing.</returns>
    /// <remarks>
    /// Called after a <see cref="Commit"/>, about once a second while the disk is down to its reserve
    /// (<c>raft.admission.disk-reserve</c>), and again as long as it returns true. Commands wait for each call, so keep it short.
    /// </remarks>
    bool ReleaseSpace() => false;

    /// <summary>
    /// Takes one step in removing every trace of deleted data and of earlier bookmarks from the files, for <c>raftctl replica
    /// erase</c>.
    /// It must not change the state or its bookmark.
    /// </summary>
    /// <returns>True if no trace is left. Otherwise it is called again.</returns>
    /// <exception cref="NotSupportedException">The state machine cannot do this, which is the default.</exception>
    /// <remarks>Called after a <see cref="Commit"/>. Commands wait for each call, so keep it short.</remarks>
    bool EraseDeleted() => throw new NotSupportedException($"{GetType()} does not implement {nameof(EraseDeleted)}");
}
