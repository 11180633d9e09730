namespace Raft;

/// <summary>
/// A point-in-time view of a state machine that is read block by block, like hashicorp/raft's <c>FSMSnapshot</c>
/// (dissertation 5.1).
/// </summary>
/// <remarks>
/// The library pulls the blocks on a background thread. It therefore controls the pace, and holds only a few blocks in memory
/// regardless of the state's size.
/// </remarks>
public interface IStateMachineSnapshot : IDisposable
{
    /// <summary>The maximum size of a block, in bytes (4 MiB). A larger block fails the snapshot.</summary>
    const int MaxBlockBytes = 4 * 1024 * 1024;

    /// <summary>Serializes the state as a sequence of blocks. A restore receives the same blocks in the same order.</summary>
    /// <returns>
    /// Blocks of at most <see cref="MaxBlockBytes"/> bytes; about 64 KiB works well. A block must stay valid only until the
    /// next one is requested, so a buffer can be reused.
    /// </returns>
    /// <remarks>
    /// The sequence is enumerated once, lazily, while later commands are applied. Those commands must not affect it.
    /// <para>Equal states should produce equal blocks on every replica, so avoid clocks and the enumeration order of
    /// unordered collections.</para>
    /// </remarks>
    IEnumerable<ReadOnlyMemory<byte>> Blocks();
}

/// <summary>
/// Rebuilds a state from a snapshot's blocks. The new state takes effect only in <see cref="Complete"/>. Disposing the
/// restore before then abandons it, and must leave the state machine unchanged.
/// </summary>
public interface IStateMachineRestore : IDisposable
{
    /// <summary>Adds the next block of the snapshot. Throw an exception to reject the snapshot.</summary>
    /// <param name="block">
    /// A block produced by <see cref="IStateMachineSnapshot.Blocks"/>. The library reuses the buffer after the call, so copy
    /// any bytes that you retain.
    /// </param>
    void Add(ReadOnlyMemory<byte> block);

    /// <summary>
    /// Validates that the added blocks form a valid state, without installing it. Throw an exception to reject the snapshot.
    /// </summary>
    /// <remarks>
    /// Every replica calls this method before a backup is restored, and commands may be applied between it and
    /// <see cref="Complete"/>. <b>It must reject everything that <see cref="Complete"/> would</b>, because an exception there
    /// stops every replica. Leave it empty if <see cref="Add"/> does all parsing. A server does not call it for its own
    /// snapshots.
    /// </remarks>
    void Check();

    /// <summary>
    /// Atomically replaces the current state with the one built from the added blocks. Throw an exception to reject the
    /// snapshot; the current state must then be unchanged.
    /// </summary>
    void Complete();
}
