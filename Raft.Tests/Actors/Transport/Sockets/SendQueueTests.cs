using CsCheck;
using Google.Protobuf;
using Raft.Actors.Transport.Sockets;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Transport.Sockets;

/// <summary>Tests that posted payloads are sent intact, in order, and by one sender at a time.</summary>
public sealed class SendQueueTests
{
    private const int MaxFrame = 400_000;

    [Fact]
    public void Command_results_keep_their_order_and_leave_room_for_other_frames()
    {
        var outbox = new SendQueue(maxBytes: MaxFrame, littleEndian: true, new ResultBudget(MaxFrame));
        int[] results = [130_001, 130_002, 130_003, 130_004, 130_005, 7];
        Assert.All(results, size => Assert.True(outbox.Post([], new byte[size], FrameKind.CommandResult)));

        Assert.True(outbox.Post([], new byte[100_000]));

        var sent = Drain(outbox, littleEndian: true).Select(static payload => payload.Length);
        Assert.Equal([.. results[..3], 100_000, .. results[3..]], sent);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Connections_share_one_budget_for_results_and_return_their_part(bool isAborted)
    {
        var budget = new ResultBudget(3500);
        var stuck = NewQueue();
        Assert.Equal(4, Fill(stuck));
        Assert.Equal(1, Fill(NewQueue()));

        if (isAborted)
        {
            stuck.Abort();
        }
        else
        {
            Assert.NotEmpty(Drain(stuck, littleEndian: true));
        }

        Assert.Equal(4, Fill(NewQueue()));

        SendQueue NewQueue() => new(maxBytes: 1000, littleEndian: true, budget);

        static int Fill(SendQueue queue) =>
            Enumerable.Range(0, 10).Count(_ => queue.Post([], new byte[1000], FrameKind.CommandResult));
    }

    [Fact]
    public void Urgent_payloads_overtake_a_full_queue_in_their_own_order()
    {
        var outbox = new SendQueue(maxBytes: MaxFrame, littleEndian: true);
        Assert.True(outbox.Post([], new byte[MaxFrame - 100]) && outbox.Post([], new byte[200]));

        Assert.False(outbox.Post([], new byte[3]));
        Assert.True(outbox.Post([], new byte[1], FrameKind.Urgent) && outbox.Post([], new byte[2], FrameKind.Urgent));

        Assert.Equal([1, 2, MaxFrame - 100, 200], Drain(outbox, littleEndian: true).Select(static payload => payload.Length));
    }

    [Fact]
    [Trait("Category", TestSeed.Category)]
    [Trait("Category", LongTest.Category)]
    public void Posted_payloads_of_any_size_arrive_in_order() =>
        Gen.Select(Gen.OneOf(Gen.Int[1, 300], Gen.Int[1, MaxFrame]).Array[1, 30], Gen.Bool).TryEach(
            (lengths, littleEndian) =>
            {
                var outbox = new SendQueue(long.MaxValue, littleEndian);
                var payloads = lengths.Select(static (length, index) =>
                    ByteString.CopyFrom([.. Enumerable.Range(index, length).Select(static i => (byte)i)])).ToArray();
                Assert.All(payloads, payload => Assert.True(outbox.Post(payload.Span[..1], payload.Span[1..])));

                // Use SequenceEqual, because Assert.Equal would slowly compare each byte as an object.
                Assert.True(payloads.SequenceEqual(Drain(outbox, littleEndian)));
            },
            inputs: 100);

    /// <summary>
    /// Each payload length makes the batch fill up at a different byte of a frame: in its header, in its payload, or at its
    /// end.
    /// </summary>
    [Fact]
    public void Payload_that_does_not_fit_in_a_batch_is_sent_with_the_next()
    {
        for (var length = 1; length <= 16; length++)
        {
            var outbox = new SendQueue(long.MaxValue, littleEndian: true);
            var payloads = Enumerable.Repeat(Bytes(length), 100_000 / length).ToArray();
            Array.ForEach(payloads, payload => outbox.Post([], payload.Span));
            Assert.True(payloads.SequenceEqual(Drain(outbox, littleEndian: true)), $"payloads of {length} bytes");
        }
    }

    [Fact]
    public void Only_one_thread_sends_until_the_outbox_is_empty()
    {
        var outbox = new SendQueue(100, littleEndian: true);
        outbox.Post([], new byte[1]);
        Assert.True(outbox.TryBeginSending());
        Assert.True(outbox.TryTake(out _));
        outbox.Post([], new byte[1]);
        Assert.False(outbox.TryBeginSending());
        Assert.True(outbox.TryTake(out _));
        Assert.False(outbox.TryTake(out _));
        Assert.True(outbox.TryBeginSending());
    }

    [Fact]
    public void Full_outbox_refuses_payloads_until_a_batch_has_been_sent()
    {
        var outbox = new SendQueue(100, littleEndian: true);
        outbox.Post([], new byte[101]);
        Assert.False(outbox.Post([], new byte[1]));

        // The batch being sent counts toward the limit until the next one is requested.
        Assert.True(outbox.TryTake(out _));
        Assert.False(outbox.Post([], new byte[1]));
        Assert.False(outbox.TryTake(out _));
        Assert.True(outbox.Post([], new byte[1]));
    }

    [Fact]
    public void Closed_outbox_completes_after_its_last_payload_is_sent()
    {
        var outbox = new SendQueue(100, littleEndian: true);
        outbox.Post([], new byte[1]);
        outbox.Close();
        Assert.False(outbox.Post([], new byte[1]));
        Assert.True(outbox.TryTake(out _));
        Assert.False(outbox.IsDrained);
        Assert.False(outbox.TryTake(out _));
        Assert.True(outbox.IsDrained);
        Assert.False(outbox.TryBeginSending());
    }

    /// <summary>Drains an outbox, and returns the payloads that the peer would read.</summary>
    private static List<ByteString> Drain(SendQueue outbox, bool littleEndian)
    {
        var frames = new FrameBuffer(MaxFrame, littleEndian);
        var arrived = new List<ByteString>();
        while (outbox.TryTake(out var bytes))
        {
            while (!bytes.IsEmpty)
            {
                var part = Math.Min(bytes.Length, frames.FreeSpace.Length);
                bytes[..part].CopyTo(frames.FreeSpace);
                frames.Advance(part);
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
