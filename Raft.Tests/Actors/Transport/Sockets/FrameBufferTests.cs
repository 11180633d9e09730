using CsCheck;
using Google.Protobuf;
using Raft.Actors.Transport.Sockets;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Transport.Sockets;

/// <summary>Tests that a stream is split into the frames that were written, however its bytes are fragmented.</summary>
public sealed class FrameBufferTests
{
    private const int MaxFrame = 300_000;

    private static readonly Gen<int> Lengths = Gen.OneOf(Gen.Int[0, 200], Gen.Int[0, MaxFrame]);

    [Fact]
    [Trait("Category", TestSeed.Category)]
    [Trait("Category", LongTest.Category)]
    public void Frames_are_reassembled_however_the_stream_is_fragmented() =>
        Gen.Select(Lengths.Array[1, 6], Gen.Int[1, 100_000].Array[1, 20], Gen.Bool).TryEach(
            (lengths, readSizes, littleEndian) =>
            {
                var payloads = lengths.Select(
                    static (length, index) => Enumerable.Range(index, length).Select(static i => (byte)i).ToArray()).ToArray();
                var wire = new MemoryStream();
                var header = new byte[FrameBuffer.HeaderSize];
                foreach (var payload in payloads)
                {
                    FrameBuffer.WriteHeader(header, payload.Length, littleEndian);
                    wire.Write(header);
                    wire.Write(payload);
                }

                wire.Position = 0;
                var frames = new FrameBuffer(MaxFrame, littleEndian);
                var received = new List<ByteString>();
                for (var step = 0; ; step++)
                {
                    var room = frames.FreeSpace;
                    Assert.NotEqual(0, room.Length);
                    var read = wire.Read(room.Span[..Math.Min(room.Length, readSizes[step % readSizes.Length])]);
                    if (read == 0)
                    {
                        break;
                    }

                    frames.Advance(read);
                    while (frames.TryTake(out var payload))
                    {
                        received.Add(payload);
                    }
                }

                // Use SequenceEqual, because Assert.Equal would slowly compare each byte as an object.
                Assert.True(payloads.Select(static payload => ByteString.CopyFrom(payload)).SequenceEqual(received));
            },
            inputs: 200);

    [Theory]
    [InlineData(-1)]
    [InlineData(MaxFrame + 1)]
    public void Invalid_frame_length_is_rejected_before_memory_is_allocated(int length)
    {
        var frames = new FrameBuffer(MaxFrame, littleEndian: true);
        FrameBuffer.WriteHeader(frames.FreeSpace.Span, length, littleEndian: true);
        frames.Advance(FrameBuffer.HeaderSize);
        Assert.Throws<InvalidDataException>(() => frames.TryTake(out ByteString _));
    }

    /// <summary>
    /// If the whole buffer were allocated up front, a peer could make the server allocate a lot of memory by declaring a long
    /// frame and sending nothing.
    /// </summary>
    [Fact]
    public void Largest_frame_is_accepted_and_its_buffer_grows_as_bytes_arrive()
    {
        var frames = new FrameBuffer(MaxFrame, littleEndian: true);
        FrameBuffer.WriteHeader(frames.FreeSpace.Span, MaxFrame, littleEndian: true);
        frames.Advance(FrameBuffer.HeaderSize);

        var arrived = 0;
        ByteString payload;
        while (!frames.TryTake(out payload))
        {
            var room = frames.FreeSpace.Length;
            Assert.InRange(room, 1, Math.Max(MaxFrame / 2, arrived));
            frames.Advance(room);
            arrived += room;
        }

        Assert.Equal(MaxFrame, payload.Length);

        // The peer has proven that it sends frames this large, so the next one gets its full buffer at once.
        FrameBuffer.WriteHeader(frames.FreeSpace.Span, MaxFrame, littleEndian: true);
        frames.Advance(FrameBuffer.HeaderSize);
        Assert.False(frames.TryTake(out _));
        Assert.Equal(MaxFrame, frames.FreeSpace.Length);
    }
}
