using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;

namespace Raft.Actors.Storage.Snapshots;

/// <summary>
/// The placeholder snapshot of a durable state machine. It contains no state, and records only that this server's on-disk
/// state is durable at least up to the snapshot's index. The journal, log compaction and InstallSnapshot can therefore treat
/// it like any other snapshot.
/// </summary>
internal static class Checkpoint
{
    private static readonly byte[] Bytes =
    [
        (byte)SnapshotSection.Header, 1, 0, 0, 0, StoredFormats.Snapshot.Written,
        (byte)SnapshotSection.Checkpoint, 0, 0, 0, 0,
    ];

    private static readonly uint Checksum = Crc32C.Continue(0, Bytes);

    /// <summary>
    /// The content of every checkpoint. A regular snapshot is always longer, because it includes the session table.
    /// </summary>
    public static ReadOnlyMemory<byte> Content => Bytes;

    /// <summary>Returns whether a snapshot is a checkpoint, that is, a placeholder that contains no state.</summary>
    public static bool Is(SnapshotDescriptor content) => content.Bytes == Bytes.Length && content.Checksum == Checksum;
}
