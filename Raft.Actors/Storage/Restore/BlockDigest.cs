using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Storage.Restore;

/// <summary>The size and CRC-32C of a state machine's framed blocks, which a restore must declare in advance.</summary>
internal readonly record struct BlockDigest(long Bytes, uint Checksum)
{
    /// <summary>Returns the digest of these blocks and one more.</summary>
    public BlockDigest Add(ReadOnlySpan<byte> block)
    {
        var prefix = SnapshotFrames.WritePrefix(new byte[SnapshotFrames.PrefixBytes], SnapshotSection.StateMachine, block.Length);
        return new(Bytes + prefix.Length + block.Length, Crc32C.Continue(Crc32C.Continue(Checksum, prefix), block));
    }

    /// <summary>Returns the digest of these blocks, followed by others.</summary>
    public BlockDigest Add(BlockDigest others) =>
        new(Bytes + others.Bytes, Crc32C.Concatenate(Checksum, others.Checksum, others.Bytes));
}
