using CsCheck;
using Google.Protobuf;
using Raft.Actors.Remoting.Sockets;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Remoting;

/// <summary>Tests that posted payloads are sent intact, in order, and by one sender at a time.</summary>
public sealed class OutboxTests
{
    private const int MaxFrame = 400_000;

    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void What_was_posted_arrives_in_order_whatever_its_sizes() =>
        Gen.Select(Gen.OneOf(Gen.Int[1, 300], Gen.Int[1, MaxFrame]).Array[1, 30], Gen.Bool).TryEach(
            (lengths, littleEndian) =>
            {
                var outbox = new Outbox(long.MaxValue, littleEndian);
                var payloads = lengths.Select(static (length, index) =>
                    ByteString.CopyFrom([.. Enumerable.Range(index, length).Select(static i => (byte)i)])).ToArray();
                var postings = payloads.Select(payload => outbox.Post(payload.Span[..1], payload.Span[1..])).ToArray();

                // Assert.Equal would compare each byte as an object.
                Assert.True(payloads.SequenceEqual(Arrived(outbox, littleEndian)));
                Assert.Equal(Posting.SendNow, postings[0]);
                Assert.All(postings.Skip(1), static posting => Assert.Equal(Posting.Taken, posting));
            },
            inputs: 100);

    /// <summary>
    /// Each payload length makes the batch fill up at a different byte of a frame: in its header, in its payload, or at its
    /// end.
    /// </summary>
    [Fact]
    public void What_no_longer_fits_into_a_batch_leaves_with_the_next()
    {
        for (var length = 1; length <= 16; length++)
        {
            var outbox = new Outbox(long.MaxValue, littleEndian: true);
            var payloads = Enumerable.Repeat(Bytes(length), 100_000 / length).ToArray();
            Array.ForEach(payloads, payload => outbox.Post([], payload.Span));
            Assert.True(payloads.SequenceEqual(Arrived(outbox, littleEndian: true)), $"payloads of {length} bytes");
        }
    }

    [Fact]
    public void Who_posts_after_all_was_sent_sends_again()
    {
        var outbox = new Outbox(100, littleEndian: true);
        Assert.Equal(Posting.SendNow, outbox.Post([], new byte[1]));
        Assert.True(outbox.TryTake(out _));
        Assert.Equal(Posting.Taken, outbox.Post([], new byte[1]));
        Assert.True(outbox.TryTake(out _));
        Assert.False(outbox.TryTake(out _));
        Assert.Equal(Posting.SendNow, outbox.Post([], new byte[1]));
    }

    [Fact]
    public void Beyond_its_bound_it_refuses_until_some_has_been_sent()
    {
        var outbox = new Outbox(100, littleEndian: true);
        outbox.Post([], new byte[101]);
        Assert.Equal(Posting.Refused, outbox.Post([], new byte[1]));

        // The batch being sent counts toward the limit until the next one is requested.
        Assert.True(outbox.TryTake(out _));
        Assert.Equal(Posting.Refused, outbox.Post([], new byte[1]));
        Assert.False(outbox.TryTake(out _));
        Assert.Equal(Posting.SendNow, outbox.Post([], new byte[1]));
    }

    [Fact]
    public void A_closed_one_is_over_when_its_last_payload_has_been_sent()
    {
        var outbox = new Outbox(100, littleEndian: true);
        outbox.Post([], new byte[1]);
        Assert.False(outbox.Close());
        Assert.Equal(Posting.Refused, outbox.Post([], new byte[1]));
        Assert.True(outbox.TryTake(out _));
        Assert.False(outbox.IsOver);
        Assert.False(outbox.TryTake(out _));
        Assert.True(outbox.IsOver);
        Assert.False(outbox.Close());

        Assert.True(new Outbox(100, littleEndian: true).Close());
    }

    /// <summary>Drains an outbox, and returns the payloads that the peer would read.</summary>
    private static List<ByteString> Arrived(Outbox outbox, bool littleEndian)
    {
        var frames = new FrameBuffer(MaxFrame, littleEndian);
        var arrived = new List<ByteString>();
        while (outbox.TryTake(out var bytes))
        {
            while (!bytes.IsEmpty)
            {
                var part = Math.Min(bytes.Length, frames.Room.Length);
                bytes[..part].CopyTo(frames.Room);
                frames.Read(part);
                bytes = bytes[part..];
                while (frames.TryTake(out var payload))
                {
                    arrived.Add(payload);
                }
            }
        }

        return arrived;
    }

    private static ByteString Bytes(int count) => ByteString.CopyFrom(new byte[count]);
}
