namespace Raft.Actors.StateMachine;

/// <summary>
/// A state machine that keeps its state on a disk, so that the state may be larger than memory (dissertation 5.2). A restart goes
/// on from its last commit. A snapshot copies nothing: it syncs the state. A server that lags gets the leader's state as a stream
/// (docs/durable-state.md).
/// </summary>
/// <remarks>
/// <para>Think of one open transaction. <see cref="IStateMachine.Apply"/> and a completed restore change the state within it,
/// <see cref="IStateMachine.Query"/> sees their changes, and only <see cref="Commit"/> ends it. A crash and
/// <see cref="IDisposable.Dispose"/> drop what is not committed. Raft's journal still has those commands.</para>
/// <para>The library commits before it takes a view and before it begins a restore. During a restore it applies nothing and
/// begins no query. A restore that is disposed without its completion goes back to that commit.</para>
/// <para>After an exception the library disposes the state machine, and opens a new one. <see cref="Sync"/>, views, scrubs and
/// the work of <see cref="BeginQuery"/> run on other threads; they have all ended before the disposal.</para>
/// </remarks>
public interface IDurableStateMachine : IStateMachine, IDisposable
{
    /// <summary>Opens the state at its last commit, or makes an empty one. It is the first call.</summary>
    /// <param name="directory">This server's directory for the state. It exists, and nothing else is in it.</param>
    /// <returns>The bookmark of that commit; empty for a new state.</returns>
    ReadOnlyMemory<byte> Open(string directory);

    /// <summary>
    /// Stores all changes since the last commit together with a bookmark: all of it or nothing. It need not wait for the disk. A
    /// power failure may take the state back to any commit since the last <see cref="Sync"/>.
    /// </summary>
    /// <param name="bookmark">The library's own state: the last entry that was applied, log time, and client sessions. Store it
    /// as it is. The bytes never change.</param>
    void Commit(ReadOnlyMemory<byte> bookmark);

    /// <summary>
    /// Returns when all commits before the call would survive a power failure, also those of an earlier process. The log lets go
    /// of their entries afterwards. It runs on another thread, beside later commands, commits and restores.
    /// </summary>
    void Sync();

    /// <summary>
    /// Describes the present state in at most 1 KiB, for the leader's <see cref="TakeChanges"/>. Empty, the default: this server
    /// wants the whole state.
    /// </summary>
    ReadOnlyMemory<byte> Mark() => default;

    /// <summary>
    /// Takes a view of what an earlier state of the same log lacks. Its blocks go to <see cref="IStateMachine.BeginRestore"/> of
    /// the server with that state, so they must tell themselves from those of a whole state. By default it is the whole state.
    /// </summary>
    /// <param name="mark">That server's <see cref="Mark"/>; never empty.</param>
    IStateMachineSnapshot TakeChanges(ReadOnlyMemory<byte> mark) => TakeSnapshot();

    /// <summary>
    /// Moves a query that may wait for the disk out of the commands' way. The library commits, and runs the work on another
    /// thread, beside later commands, restores and other queries. So the work may read that commit or a later one.
    /// </summary>
    /// <param name="query">As for <see cref="IStateMachine.Query"/>.</param>
    /// <returns>The work, which returns the answer. Null, the default: <see cref="IStateMachine.Query"/> answers.</returns>
    Func<object?>? BeginQuery(object query) => null;

    /// <summary>
    /// Reads and verifies all stored data, so that damage is found while other replicas have good copies. The call itself must
    /// be quick. The result is enumerated on another thread, beside later commands, commits and restores, with pauses for
    /// <c>raft.integrity.scrub-bytes-per-second</c>. A pass may take hours: hold no transaction or lock between two steps.
    /// </summary>
    /// <returns>The number of bytes that each step has read. Empty by default: nothing is verified.</returns>
    /// <exception cref="StateDamagedException">A step found damage.</exception>
    IEnumerable<long> Scrub() => [];
}
