using CsCheck;
using Google.Protobuf;
using Raft.Actors.Remoting.Sockets;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Remoting;

/// <summary>Tests that a stream is split into the frames that were written, however its bytes are fragmented.</summary>
public sealed class FrameBufferTests
{
    private const int MaxFrame = 300_000;

    private static readonly Gen<int> Lengths = Gen.OneOf(Gen.Int[0, 200], Gen.Int[0, MaxFrame]);

    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Frames_come_out_as_they_went_in_however_they_are_cut() =>
        Gen.Select(Lengths.Array[1, 6], Gen.Int[1, 100_000].Array[1, 20], Gen.Bool).TryEach(
            (lengths, cuts, littleEndian) =>
            {
                var payloads = lengths.Select(
                    static (length, index) => Enumerable.Range(index, length).Select(static i => (byte)i).ToArray()).ToArray();
                var wire = new MemoryStream();
                var header = new byte[FrameBuffer.Header];
                foreach (var payload in payloads)
                {
                    FrameBuffer.WriteHeader(header, payload.Length, littleEndian);
                    wire.Write(header);
                    wire.Write(payload);
                }

                wire.Position = 0;
                var frames = new FrameBuffer(MaxFrame, littleEndian);
                var taken = new List<ByteString>();
                for (var step = 0; ; step++)
                {
                    var room = frames.Room;
                    Assert.NotEqual(0, room.Length);
                    var read = wire.Read(room.Span[..Math.Min(room.Length, cuts[step % cuts.Length])]);
                    if (read == 0)
                    {
                        break;
                    }

                    frames.Read(read);
                    while (frames.TryTake(out var payload))
                    {
                        taken.Add(payload);
                    }
                }

                // Assert.Equal would compare each byte as an object.
                Assert.True(payloads.Select(static payload => ByteString.CopyFrom(payload)).SequenceEqual(taken));
            },
            inputs: 200);

    [Theory]
    [InlineData(-1)]
    [InlineData(MaxFrame + 1)]
    public void A_length_that_cannot_be_is_refused_before_memory_is_taken_for_it(int length)
    {
        var frames = new FrameBuffer(MaxFrame, littleEndian: true);
        FrameBuffer.WriteHeader(frames.Room.Span, length, littleEndian: true);
        frames.Read(FrameBuffer.Header);
        Assert.Throws<InvalidDataException>(() => frames.TryTake(out ByteString _));
    }

    /// <summary>
    /// Otherwise a peer could make the server allocate a large buffer by declaring a long frame and sending nothing.
    /// </summary>
    [Fact]
    public void The_longest_frame_is_taken_and_gets_its_memory_as_its_bytes_arrive()
    {
        var frames = new FrameBuffer(MaxFrame, littleEndian: true);
        FrameBuffer.WriteHeader(frames.Room.Span, MaxFrame, littleEndian: true);
        frames.Read(FrameBuffer.Header);

        var arrived = 0;
        ByteString payload;
        while (!frames.TryTake(out payload))
        {
            var room = frames.Room.Length;
            Assert.InRange(room, 1, Math.Max(MaxFrame / 2, arrived));
            frames.Read(room);
            arrived += room;
        }

        Assert.Equal(MaxFrame, payload.Length);

        // The peer has proven that it sends frames this large, so the next one gets its full buffer at once.
        FrameBuffer.WriteHeader(frames.Room.Span, MaxFrame, littleEndian: true);
        frames.Read(FrameBuffer.Header);
        Assert.False(frames.TryTake(out _));
        Assert.Equal(MaxFrame, frames.Room.Length);
    }
}
