using CsCheck;
using Raft.Actors.Storage.Snapshots;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Storage.Snapshots;

public sealed class TransferWindowTests
{
    [Fact]
    public void Response_is_valid_only_for_a_sent_chunk_and_an_offset_within_the_snapshot()
    {
        var window = new TransferWindow(total: 100, maxChunkBytes: 10, maxInFlight: 3);
        Assert.Contains("but only 0 were sent", window.ValidateResponse(1, 0), StringComparison.Ordinal);
        window.RecordSent(10);
        Assert.Null(window.ValidateResponse(1, 0));
        Assert.Null(window.ValidateResponse(1, 100));
        Assert.Contains("but the snapshot has 100", window.ValidateResponse(1, 101), StringComparison.Ordinal);
        foreach (var unknown in new[] { 0, -1, 2, long.MaxValue })
        {
            Assert.Contains("but only 1 were sent", window.ValidateResponse(unknown, 10), StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Window_opens_after_the_first_chunk_is_acknowledged()
    {
        var window = new TransferWindow(total: 100, maxChunkBytes: 10, maxInFlight: 3);
        Assert.Equal(1, window.RecordSent(10));
        Assert.False(window.CanSend);

        Assert.True(window.OnResponse(1, 10));
        Assert.Equal([2L, 3L, 4L], SendAll(window));
        Assert.Equal((10L, 40L), (window.Acknowledged, window.Next));

        Assert.True(window.OnResponse(3, 30));
        Assert.Equal([5L, 6L], SendAll(window));
    }

    [Fact]
    public void Timeout_resends_nothing_until_a_poll_has_shown_a_loss()
    {
        var window = StartedWindow();
        SendAll(window);
        window.OnTimeout();
        var poll = window.RecordSent(0);
        Assert.Empty(SendAll(window));

        Assert.True(window.OnResponse(poll, 20));

        Assert.Equal((20L, 20L), (window.Acknowledged, window.Next));
        Assert.Single(SendAll(window));
    }

    [Fact]
    public void Late_response_with_a_lower_offset_is_ignored()
    {
        var window = StartedWindow();
        var sent = SendAll(window);
        Assert.True(window.OnResponse(sent[^1], 40));
        Assert.False(window.OnResponse(sent[0], 20));
        Assert.Equal(40, window.Acknowledged);
    }

    [Fact]
    public void Transfer_restarts_when_the_follower_loses_acknowledged_chunks()
    {
        var window = StartedWindow();
        var sent = SendAll(window);
        Assert.True(window.OnResponse(sent[^1], 40));
        var after = SendAll(window);

        Assert.True(window.OnResponse(after[0], 0));

        Assert.Equal((0L, 0L), (window.Acknowledged, window.Next));
        Assert.Single(SendAll(window));
    }

    [Fact]
    public void Missing_chunk_is_resent_after_an_out_of_order_chunk()
    {
        var window = StartedWindow();
        var sent = SendAll(window);

        // The first chunk is lost, and the second arrives.
        Assert.True(window.OnResponse(sent[1], 10));

        Assert.Equal(10, window.Next);
    }

    [Fact]
    public void Invalid_responses_are_ignored()
    {
        var window = StartedWindow();
        Assert.False(window.OnResponse(99, 100));
        Assert.False(window.OnResponse(1, -1));
        Assert.False(window.OnResponse(1, 101));
        Assert.Equal(10, window.Acknowledged);
    }

    /// <summary>
    /// The snapshot arrives without gaps, although the network drops, delays and duplicates messages and the follower may
    /// lose everything it received.
    /// </summary>
    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Whole_snapshot_arrives_over_an_unreliable_network() => Gen.Select(
        Gen.Int[1, 60], Gen.Int[1, 9], Gen.Int[1, 5], Gen.Int[0, 9].Array[400]).TryEach((total, maxChunk, maxInFlight, faults) =>
    {
        var window = new TransferWindow(total, maxChunk, maxInFlight);
        var toFollower = new List<(long Sequence, long Offset, int Length)>();
        var toLeader = new List<(long Sequence, long Offset)>();
        var arrived = 0L;
        foreach (var fault in faults)
        {
            Send();
            Deliver(fault);
            if (fault == 9)
            {
                arrived = 0;
            }
        }

        for (var round = 0; round < 1000 && arrived < total; round++)
        {
            Send();
            if (toFollower.Count == 0 && toLeader.Count == 0)
            {
                TimeOut();
            }

            Deliver(0);
        }

        Assert.Equal(total, arrived);

        void TimeOut()
        {
            window.OnTimeout();
            toFollower.Add((window.RecordSent(0), window.Next, 0));
        }

        void Send()
        {
            while (window.CanSend)
            {
                var offset = window.Next;
                var length = window.NextChunkLength(int.MaxValue);
                toFollower.Add((window.RecordSent(length), offset, length));
                Assert.InRange(window.Next, window.Acknowledged, total);
            }
        }

        void Deliver(int fault)
        {
            if (toFollower.Count > 0 && fault != 1)
            {
                var at = fault == 2 ? toFollower.Count - 1 : 0;
                var (sequence, offset, length) = toFollower[at];
                arrived += offset == arrived ? length : 0;
                toLeader.Add((sequence, arrived));
                if (fault != 3)
                {
                    toFollower.RemoveAt(at);
                }
            }
            else if (fault == 1)
            {
                toFollower.Clear();
            }

            if (toLeader.Count > 0 && fault != 4)
            {
                var at = fault == 5 ? toLeader.Count - 1 : 0;
                window.OnResponse(toLeader[at].Sequence, toLeader[at].Offset);
                toLeader.RemoveAt(at);
            }

            if (fault == 6)
            {
                TimeOut();
            }
        }
    });

    private static TransferWindow StartedWindow()
    {
        var window = new TransferWindow(total: 100, maxChunkBytes: 10, maxInFlight: 3);
        window.RecordSent(10);
        Assert.True(window.OnResponse(1, 10));
        return window;
    }

    private static List<long> SendAll(TransferWindow window)
    {
        var sent = new List<long>();
        while (window.CanSend)
        {
            sent.Add(window.RecordSent(window.NextChunkLength(int.MaxValue)));
        }

        return sent;
    }
}
