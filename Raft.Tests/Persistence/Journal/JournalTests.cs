using Akka.Persistence;
using Akka.Persistence.Fsm;
using Raft.Persistence;

namespace Raft.Tests.Persistence.Journal;

/// <summary>
/// Tests the journal protocol message by message.
/// </summary>
[Collection(SharedEntityGroup.Name)]
public sealed class JournalTests(EntityGroup group)
{
    private const long All = long.MaxValue;

    private readonly string _id = Application.NewId();
    private readonly MessageInbox _inbox = new(group.Application);
    private readonly IActorRef _journal = group.Application.Plugins.JournalFor(null);

    [Theory]
    [InlineData(1, All, All, "12345")]
    [InlineData(0, All, All, "12345")]
    [InlineData(3, All, All, "345")]
    [InlineData(1, 3, All, "123")]
    [InlineData(1, All, 3, "123")]
    [InlineData(2, 3, All, "23")]
    [InlineData(2, 5, 2, "23")]
    [InlineData(2, 2, All, "2")]
    [InlineData(2, 4, 1, "2")]
    [InlineData(2, 4, 0, "")]
    [InlineData(3, 2, All, "")]
    [InlineData(9, All, All, "")]
    public async Task Replay_respects_its_sequence_number_range_and_maximum_count(
        long from, long to, long maxCount, string expected)
    {
        await WriteFiveAsync();

        Assert.Equal(expected, NumbersOf(await ReplayAsync(highest: 5, from, to, maxCount)));
    }

    [Fact]
    public async Task Replay_of_an_unknown_entity_is_empty() => Assert.Empty(await ReplayAsync(highest: 0));

    [Theory]
    [InlineData(0, "12345")]
    [InlineData(3, "45")]
    [InlineData(All, "")]
    public async Task Deletion_preserves_the_highest_sequence_number(long to, string remaining)
    {
        await WriteFiveAsync();
        var subscriber = new MessageInbox(group.Application);
        group.Application.System.EventStream.Subscribe(subscriber.Actor, typeof(DeleteMessagesTo));

        _journal.Tell(new DeleteMessagesTo(_id, to, _inbox.Actor));

        Assert.Equal(to, (await _inbox.NextAsync<DeleteMessagesSuccess>()).ToSequenceNr);
        Assert.Equal(_id, (await subscriber.NextAsync<DeleteMessagesTo>()).PersistenceId);
        Assert.Equal(remaining, NumbersOf(await ReplayAsync(highest: 5)));
    }

    [Fact]
    public async Task Rejected_event_does_not_affect_the_other_writes_in_its_batch()
    {
        Send(1, "a", Named.Unwritable, "c");

        await _inbox.NextAsync<WriteMessagesSuccessful>();
        Assert.Equal("a", (await _inbox.NextAsync<WriteMessageSuccess>()).Persistent.Payload);
        Assert.IsType<NotSupportedException>((await _inbox.NextAsync<WriteMessageRejected>()).Cause);
        Assert.Equal("c", (await _inbox.NextAsync<WriteMessageSuccess>()).Persistent.Payload);
        Assert.Equal("13", NumbersOf(await ReplayAsync(highest: 3)));
    }

    [Fact]
    public async Task Events_round_trip_through_their_serializers_and_adapters()
    {
        var change = new PersistentFSM.StateChangeEvent("open", TimeSpan.FromSeconds(7));
        await WriteAsync(new Typed("a"), new Named("b"), new Words("c d"), new Words(""), new WithActor(_inbox.Actor), change);

        var events = await ReplayAsync(highest: 6);

        Assert.Equal(
            [new Typed("a"), new Named("b"), "word c", "word d", new WithActor(_inbox.Actor)],
            events[..5].Select(static read => read.Payload));
        Assert.Equivalent(change, events[5].Payload);
        Assert.All(events, read => Assert.Equal((_id, "writer", null), (read.PersistenceId, read.WriterGuid, read.Sender)));
    }

    [Fact]
    public async Task Unreadable_event_fails_the_recovery_with_its_sequence_number()
    {
        await group.Application.StoreUnreadableAsync(_id);

        _journal.Tell(new ReplayMessages(1, All, All, _id, _inbox.Actor));

        Assert.Contains($"event 1 of '{_id}'", (await _inbox.NextAsync<ReplayMessagesFailure>()).Cause.Message);
    }

    [Fact]
    public async Task Pipelined_writes_keep_their_order()
    {
        Enumerable.Range(1, 9).ToList().ForEach(number => Send(number, "a"));

        for (var number = 1; number <= 9; number++)
        {
            await _inbox.NextAsync<WriteMessagesSuccessful>();
            Assert.Equal(number, (await _inbox.NextAsync<WriteMessageSuccess>()).Persistent.SequenceNr);
        }
    }

    [Fact]
    public async Task Write_queued_behind_a_refused_write_fails_despite_a_valid_sequence_number()
    {
        await (await group.Application.StartAsync(_id)).WriteAsync("other");

        Send(1, "refused");
        Send(2, "fits");

        for (var number = 1; number <= 2; number++)
        {
            Assert.Equal(1, (await _inbox.NextAsync<WriteMessagesFailed>()).WriteCount);
            Assert.IsType<RaftPersistenceException>((await _inbox.NextAsync<WriteMessageFailure>()).Cause);
        }

        Assert.Equal("1", NumbersOf(await ReplayAsync(highest: 1)));
    }

    private static string NumbersOf(List<IPersistentRepresentation> events) =>
        string.Concat(events.Select(static read => read.SequenceNr));

    // Two of these events fill a page.
    private Task WriteFiveAsync() => WriteAsync([.. Enumerable.Repeat(new string('x', 1500), 5)]);

    private void Send(long first, params object[] events) => _journal.Tell(new WriteMessages(
        events.Select(
            (payload, position) => new AtomicWrite(new Persistent(payload, first + position, _id, writerGuid: "writer"))),
        _inbox.Actor,
        actorInstanceId: 7));

    private async Task WriteAsync(params object[] events)
    {
        Send(1, events);
        await _inbox.NextAsync<WriteMessagesSuccessful>();
        foreach (var payload in events)
        {
            var success = await _inbox.NextAsync<WriteMessageSuccess>();
            Assert.Equal((7, payload), (success.ActorInstanceId, success.Persistent.Payload));
        }
    }

    private async Task<List<IPersistentRepresentation>> ReplayAsync(
        long highest, long from = 1, long to = All, long maxCount = All)
    {
        _journal.Tell(new ReplayMessages(from, to, maxCount, _id, _inbox.Actor));
        var events = new List<IPersistentRepresentation>();
        object message;
        while ((message = await _inbox.NextAsync<object>()) is ReplayedMessage replayed)
        {
            events.Add(replayed.Persistent);
        }

        Assert.Equal(highest, Assert.IsType<RecoverySuccess>(message).HighestSequenceNr);
        return events;
    }
}
