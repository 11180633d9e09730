using CsCheck;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Storage.Snapshots;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Storage.Snapshots;

/// <summary>Tests that snapshot blocks round-trip, regardless of chunk and message boundaries.</summary>
public sealed class SnapshotFramesTests
{
    private static readonly Gen<byte[][]> AnyBlocks = Gen.Byte.Array[0, 40].Array[0, 8];

    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Blocks_round_trip_for_any_chunk_and_message_size() => Gen.Select(
        AnyBlocks, AnyBlocks, Gen.Int[1, 50], Gen.Int[1, 50]).TryEach((library, user, chunkBytes, messageBytes) =>
    {
        var packer = new ChunkPacker(7, chunkBytes);
        var chunks = new List<SnapshotChunk>();
        foreach (var fragment in SnapshotFrames.Write(Memory(library), [], Memory(user)))
        {
            for (var remaining = fragment; !remaining.IsEmpty; remaining = remaining[packer.Add(remaining.Span)..])
            {
                if (packer.IsFull)
                {
                    chunks.Add(packer.TakeChunk());
                }
            }
        }

        if (packer.HasBufferedBytes)
        {
            chunks.Add(packer.TakeChunk());
        }

        var stored = packer.Describe(9, 2, Configuration.Empty, 0, timestamp: 0);
        Assert.Equal((chunks.Count, (long)chunks.Sum(static chunk => chunk.Bytes.Length)), (stored.Chunks, stored.Content.Bytes));
        Assert.All(chunks.SkipLast(1), chunk => Assert.Equal(chunkBytes, chunk.Bytes.Length));
        Assert.Equal(Enumerable.Range(1, chunks.Count), chunks.Select(static chunk => chunk.Chunk));

        var content = chunks.SelectMany(static chunk => chunk.Bytes.ToArray()).ToArray();
        Assert.Equal(Crc32C.Of(content), stored.Content.Checksum);
        var reader = new FrameReader();
        var found = new List<(SnapshotSection, string)>();
        foreach (var fragment in content.Chunk(messageBytes))
        {
            ReadOnlyMemory<byte> bytes = fragment;
            while (reader.TryRead(ref bytes, out var block))
            {
                found.Add((reader.Section, Convert.ToHexString(block.Span)));
            }
        }

        Assert.True(reader.IsComplete);
        Assert.Equal(
            [
                .. library.Select(static block => (SnapshotSection.Library, Convert.ToHexString(block))),
                .. user.Select(static block => (SnapshotSection.StateMachine, Convert.ToHexString(block))),
            ],
            found);
    });

    [Fact]
    public void Truncated_snapshot_is_incomplete()
    {
        var content = SnapshotFrames.Write([], [], Memory([[1, 2, 3]]))
            .SelectMany(static fragment => fragment.ToArray())
            .ToArray();
        for (var length = 0; length < content.Length; length++)
        {
            var reader = new FrameReader();
            ReadOnlyMemory<byte> bytes = content.AsMemory(0, length);
            Assert.False(reader.TryRead(ref bytes, out _));
            Assert.Equal(length == SnapshotFrames.PrefixBytes + 1, reader.IsComplete);
        }
    }

    [Theory]
    [InlineData("02 00000000")] // no header
    [InlineData("00 01000000 01 00 01000000 01")] // two headers
    [InlineData("00 01000000 02")] // a later version
    [InlineData("00 00000000")] // no version
    [InlineData("00 01000000 01 04 00000000")] // an unknown section
    [InlineData("00 01000000 01 02 FFFFFFFF")] // a negative length
    [InlineData("00 01000000 01 02 FFFFFF7F")] // a length beyond the limit
    public void Malformed_frames_are_rejected(string hex)
    {
        ReadOnlyMemory<byte> bytes = Convert.FromHexString(hex.Replace(" ", string.Empty, StringComparison.Ordinal));
        var reader = new FrameReader();
        Assert.Throws<MalformedMessageException>(() => reader.TryRead(ref bytes, out _));
    }

    [Fact]
    public void Writing_an_oversized_block_throws()
    {
        var tooLarge = new byte[IStateMachineSnapshot.MaxBlockBytes + 1];
        Assert.Throws<InvalidOperationException>(() => SnapshotFrames.Write([], [], Memory([tooLarge])).Count());
    }

    private static ImmutableArray<ReadOnlyMemory<byte>> Memory(byte[][] blocks) =>
        [.. blocks.Select(static block => (ReadOnlyMemory<byte>)block)];
}
