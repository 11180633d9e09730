namespace Raft.Partitions.StateMachine;

/// <summary>A snapshot that consists of some in-memory blocks, followed by the blocks of other snapshots.</summary>
internal sealed class BlockSnapshot(IEnumerable<ReadOnlyMemory<byte>> first, params IStateMachineSnapshot[] inner)
    : IStateMachineSnapshot
{
    public static NotSupportedException ManualRestoreNotSupported() => new(
        "one group of a partitioned state cannot be restored on its own: a slot could end up in two partitions, or in none");

    public IEnumerable<ReadOnlyMemory<byte>> Blocks() => first.Concat(inner.SelectMany(static snapshot => snapshot.Blocks()));

    public void Dispose() => Array.ForEach(inner, static snapshot => snapshot.Dispose());

    /// <summary>
    /// Wraps this snapshot as an <see cref="ICanonicalSnapshot"/>, so that replicas can compare their state. Both callbacks
    /// run on a background thread.
    /// </summary>
    public ICanonicalSnapshot AsCanonical(Func<string> format, Func<IEnumerable<ReadOnlyMemory<byte>>> blocks) =>
        new CanonicalView(this, format, blocks);

    private sealed class CanonicalView(
        BlockSnapshot snapshot, Func<string> format, Func<IEnumerable<ReadOnlyMemory<byte>>> blocks) : ICanonicalSnapshot
    {
        public string Format => format();

        public IEnumerable<ReadOnlyMemory<byte>> Blocks() => snapshot.Blocks();

        public IEnumerable<ReadOnlyMemory<byte>> CanonicalBlocks() => blocks();

        public void Dispose() => snapshot.Dispose();
    }
}
