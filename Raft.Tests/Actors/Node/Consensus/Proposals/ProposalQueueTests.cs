using Raft.Actors.Node.Consensus.Proposals;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Node.Consensus.Proposals;

/// <summary>
/// Tests the leader's admission control: proposals are limited by count and by bytes, and each one gets a response.
/// </summary>
public sealed class ProposalQueueTests
{
    private readonly ProposalQueue _queue = new(new AdmissionSettings
    {
        MaxCommandsInFlight = 3,
        MaxBytesInFlight = 1000,
        MaxCommandBytes = 1000,
        MaxCommandsWaiting = 2,
    });

    [Fact]
    public void Queue_is_full_at_the_in_flight_command_limit()
    {
        Accept(1, 2, 3);
        Assert.False(_queue.HasCapacityFor(Command(1)));
        _queue.Commit(2);
        Assert.False(_queue.HasCapacityFor(Command(1)), "a committed command is in flight until it is applied");
        _queue.OnApplied(1);
        Assert.Equal((true, 2), (_queue.HasCapacityFor(Command(1)), _queue.InFlight));
    }

    [Fact]
    public void Queue_is_full_at_the_in_flight_byte_limit()
    {
        Assert.True(_queue.HasCapacityFor(Command(1000)), "the largest command must fit into an empty queue");
        _queue.Accept(1, Command(600));
        Assert.False(_queue.HasCapacityFor(Command(500)));
        Assert.True(_queue.HasCapacityFor(Command(300)));
        _queue.Commit(1);
        _queue.OnApplied(1);
        Assert.True(_queue.HasCapacityFor(Command(1000)));
    }

    [Fact]
    public void Waiting_commands_are_admitted_in_order()
    {
        Accept(1, 2, 3);
        var (large, small) = (Command(1000), Command(1));
        Assert.True(_queue.TryEnqueue(large, default, Milliseconds(10)));
        Assert.True(_queue.TryEnqueue(small, default, Milliseconds(10)));
        Assert.False(_queue.TryEnqueue(Command(1), default, Milliseconds(10)), "too many commands are waiting");
        _queue.Commit(2);
        _queue.OnApplied(2);
        Assert.False(_queue.HasCapacityFor(Command(1)), "earlier commands are still waiting");
        Assert.False(_queue.TryTakeWaiting(out _));
        _queue.Commit(3);
        _queue.OnApplied(3);
        Assert.True(_queue.TryTakeWaiting(out var first));
        Assert.Same(large, first);
        _queue.Accept(4, first);
        Assert.False(_queue.TryTakeWaiting(out _));
    }

    [Fact]
    public void Waiting_commands_are_limited_by_bytes_and_release_them_when_dequeued()
    {
        var queue = new ProposalQueue(
            new AdmissionSettings { MaxCommandsInFlight = 1, MaxCommandsWaiting = 100, MaxBytesWaiting = 1000 });
        queue.Accept(1, Command(1));
        Assert.True(queue.TryEnqueue(Command(600), default, Milliseconds(10)));
        Assert.False(queue.TryEnqueue(Command(600), default, Milliseconds(10)), "600 bytes are already waiting");
        Assert.Single(queue.TakeExpired(Milliseconds(10)));
        Assert.True(queue.TryEnqueue(Command(1000), default, Milliseconds(10)), "the largest command may wait alone");
        queue.Commit(1);
        queue.OnApplied(1);
        Assert.True(queue.TryTakeWaiting(out _));
        Assert.True(queue.TryEnqueue(Command(1000), default, Milliseconds(10)));
        Assert.Single(queue.TakeWaiting());
        Assert.True(queue.TryEnqueue(Command(1000), default, Milliseconds(10)));
    }

    [Fact]
    public void Expired_commands_are_removed_from_any_position_in_the_queue()
    {
        Accept(1, 2, 3);
        _queue.TryEnqueue(Command(1), Milliseconds(100), Milliseconds(50));
        _queue.TryEnqueue(Command(2), Milliseconds(110), Milliseconds(20));
        Assert.Equal(Milliseconds(130), _queue.NextDeadline);
        Assert.Empty(_queue.TakeExpired(Milliseconds(129)));
        Assert.Equal([Milliseconds(25)], _queue.TakeExpired(Milliseconds(135)).Select(static expired => expired.Waited));
        Assert.Equal((Milliseconds(150), 1), (_queue.NextDeadline, _queue.WaitingCount));
        Assert.Single(_queue.TakeExpired(Milliseconds(150)));
        Assert.Null(_queue.NextDeadline);
    }

    [Fact]
    public void Commit_returns_each_pending_reply_once_and_in_index_order()
    {
        Accept(2, 4, 7);
        Assert.Empty(_queue.Commit(1));
        Assert.Equal([2L, 4L], _queue.Commit(6).Select(static reply => reply.Index));
        Assert.Empty(_queue.Commit(6));
        Assert.Equal([7L], _queue.TakeUncommitted().Select(static reply => reply.Index));
        Assert.Equal(2, _queue.InFlight);
        _queue.OnApplied(4);
        Assert.Equal(0, _queue.InFlight);
    }

    [Fact]
    public void Losing_leadership_releases_all_capacity()
    {
        _queue.Accept(1, Command(900));
        _queue.TryEnqueue(Command(900), default, Milliseconds(10));
        Assert.Single(_queue.TakeUncommitted());
        Assert.Single(_queue.TakeWaiting());
        Assert.Equal((0, 0), (_queue.InFlight, _queue.WaitingCount));
        Assert.True(_queue.HasCapacityFor(Command(1000)));
    }

    [Fact]
    public void Applying_entries_from_other_leaders_releases_no_capacity()
    {
        Accept(5, 6, 7);
        _queue.OnApplied(100);
        Assert.Equal(3, _queue.InFlight);
    }

    [Fact]
    public void One_sender_cannot_use_all_capacity_and_competing_senders_get_equal_shares()
    {
        var queue = new ProposalQueue(
            new AdmissionSettings { MaxCommandsInFlight = 900, MaxBytesInFlight = 1000 * 1000, MaxCommandBytes = 1000 });
        var (first, second) = (Flood("a"), Flood("b"));
        Assert.Equal(800, first);
        Assert.InRange(second, 80, 100);

        // The second sender may use the capacity that the first released.
        queue.Commit(400);
        queue.OnApplied(400);
        Assert.True(Flood("b") > 200);
        Assert.InRange(Flood("a"), 0, 100);

        int Flood(string sender)
        {
            var admitted = 0;
            while (queue.HasCapacityFor(Command(1, sender)))
            {
                queue.Accept(queue.InFlight + 1, Command(1, sender));
                admitted++;
            }

            return admitted;
        }
    }

    [Fact]
    public void Senders_of_large_and_small_commands_get_similar_shares_of_bytes()
    {
        var queue = new ProposalQueue(new AdmissionSettings
        {
            MaxCommandsInFlight = 1000,
            MaxBytesInFlight = 100_000,
            MaxCommandBytes = 90_000,
            MaxCommandsWaiting = 1000,
            MaxBytesWaiting = 100_000_000,
        });
        queue.Accept(1, Command(90_000, "x"));
        for (var number = 0; number < 10; number++)
        {
            Assert.True(queue.TryEnqueue(Command(60_000, "large"), default, Milliseconds(10)));
        }

        for (var number = 0; number < 500; number++)
        {
            Assert.True(queue.TryEnqueue(Command(1_000, "small"), default, Milliseconds(10)));
        }

        // Each command is applied as soon as it is admitted. Both senders must end up with a similar share of the bytes.
        var bytes = new Dictionary<string, long> { ["large"] = 0, ["small"] = 0 };
        queue.Commit(1);
        queue.OnApplied(1);
        for (var index = 2L; queue.WaitingCount > 100 && queue.TryTakeWaiting(out var admitted); index++)
        {
            bytes[admitted.Client.Path.Parent.Name] += admitted.Size;
            queue.Accept(index, admitted);
            queue.Commit(index);
            queue.OnApplied(index);
        }

        Assert.InRange(bytes["large"], bytes["small"] / 2, bytes["small"] * 2);
        Assert.True(bytes["large"] >= 180_000);
    }

    [Fact]
    public void New_commands_do_not_overtake_waiting_commands()
    {
        Accept(1, 2, 3);
        Assert.True(_queue.TryEnqueue(Command(1000, "large"), default, Milliseconds(10)));
        _queue.Commit(1);
        _queue.OnApplied(1);
        Assert.False(_queue.TryTakeWaiting(out _));
        Assert.False(_queue.HasCapacityFor(Command(1, "small")));
    }

    [Fact]
    public void Child_actors_of_a_client_count_as_one_sender()
    {
        Assert.Equal("akka://s/user/client", ProposalSender.Of(new PathOnlyActorRef("user", "client", "$a", "$b")).ToString());
        Assert.Equal("akka://s/user/client", ProposalSender.Of(new PathOnlyActorRef("user", "client")).ToString());
        Assert.Equal("akka://s/temp", ProposalSender.Of(new PathOnlyActorRef("temp", "$a")).ToString());
        Assert.Equal(
            ProposalSender.Of(new PathOnlyActorRef("temp", "$a")), ProposalSender.Of(new PathOnlyActorRef("temp", "$b")));
        Assert.NotEqual(
            ProposalSender.Of(new PathOnlyActorRef("user", "a", "$a")),
            ProposalSender.Of(new PathOnlyActorRef("user", "b", "$a")));
    }

    [Fact]
    public void RetryAfter_estimates_when_in_flight_commands_will_be_applied()
    {
        Assert.Equal(Milliseconds(10), _queue.RetryAfter(Milliseconds(1000)));
        _queue.Accept(1, Command(1), Milliseconds(1000));
        Assert.Equal(Milliseconds(300), _queue.RetryAfter(Milliseconds(1300)));
        _queue.Commit(1);
        _queue.OnApplied(1, Milliseconds(1400));
        Assert.Equal(Milliseconds(400), _queue.RetryAfter(Milliseconds(1400)));
        _queue.Accept(2, Command(1), Milliseconds(1400));
        Assert.Equal(Milliseconds(5000), _queue.RetryAfter(Milliseconds(99_000)));
    }

    private void Accept(params long[] indexes)
    {
        foreach (var index in indexes)
        {
            Assert.True(_queue.HasCapacityFor(Command(1)));
            _queue.Accept(index, Command(1));
        }
    }

    private static Proposal Command(int bytes, string? sender = null) => new(
        EntryKind.Command,
        new EncodedPayload(PayloadFormat.Bytes, new byte[bytes]),
        default,
        sender is null ? ActorRefs.Nobody : new PathOnlyActorRef("user", sender, "$a"));

    /// <summary>An actor reference that has only a path.</summary>
    private sealed class PathOnlyActorRef(params string[] names) : MinimalActorRef
    {
        public override ActorPath Path { get; } = names.Aggregate(
            (ActorPath)new RootActorPath(new Address("akka", "s")), static (path, name) => path / name);

        public override IActorRefProvider Provider => throw new NotSupportedException();
    }
}
