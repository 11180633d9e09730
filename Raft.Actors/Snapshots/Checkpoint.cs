using Raft.Actors.Serialization;

namespace Raft.Actors.Snapshots;

/// <summary>
/// The snapshot of a state on disk. It holds no state. It says that this server's state is synced up to its index, or beyond.
/// So journal, compaction and InstallSnapshot treat it as any other snapshot.
/// </summary>
internal static class Checkpoint
{
    private static readonly byte[] Bytes =
    [
        (byte)SnapshotSection.Header, 1, 0, 0, 0, SnapshotFrames.Version,
        (byte)SnapshotSection.Checkpoint, 0, 0, 0, 0,
    ];

    private static readonly uint Checksum = Crc32C.Continue(0, Bytes);

    /// <summary>The content of every checkpoint. Each other snapshot is longer, by the library's part.</summary>
    public static ReadOnlyMemory<byte> Content => Bytes;

    /// <summary>Whether a snapshot is a checkpoint.</summary>
    public static bool Is(SnapshotDescriptor content) => content.Bytes == Bytes.Length && content.Checksum == Checksum;
}
