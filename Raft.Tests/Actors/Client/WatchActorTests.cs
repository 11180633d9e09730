using Akka.TestKit.TestActors;
using Raft.Actors.Client;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Client;

/// <summary>Tests a watch against fake servers and a slow subscriber.</summary>
public sealed class WatchActorTests : FakeServerTest
{
    private static readonly TimeSpan AckTimeout = TimeSpan.FromSeconds(5);

    private readonly Probe _subscriber;
    private readonly IActorRef _client;

    public WatchActorTests(ITestOutputHelper output)
        : base(output)
    {
        _subscriber = CreateProbe("subscriber");
        _client = StartClient(Settings with { WatchAckTimeout = AckTimeout, MaxWatches = 2 }, static _ => null);
    }

    [Fact]
    public async Task Changes_are_delivered_in_order_and_only_after_ContinueWatch()
    {
        var watch = await Watch(5);
        (await ExpectRequest(5)).Respond(Changes(5, 6));
        Assert.Equal([5L, 6L], (await ExpectChanges()).Changes.Select(static change => change.Index));

        // The watch prefetches exactly one response.
        (await ExpectRequest(7)).Respond(Changes(9));
        await Servers.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(150));
        await _subscriber.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(50));
        watch.Tell(new ContinueWatch());
        Assert.Equal(9, Assert.Single((await ExpectChanges()).Changes).Index);
        await ExpectRequest(10);
    }

    [Fact]
    public async Task Watch_fails_over_from_an_unresponsive_or_stopped_server_at_the_same_index()
    {
        var watch = await Watch(5);
        (await ExpectRequest(5)).Respond(Changes(5));
        watch.Tell(new ContinueWatch());
        await ExpectChanges();
        watch.Tell(new ContinueWatch());
        var unresponsive = await ExpectRequest(6);
        var next = await ExpectRequest(6);
        Assert.NotEqual(unresponsive.Address, next.Address);
        next.Respond(new ShuttingDown(RaftOutcome.NotDone));
        var third = await ExpectRequest(6);
        third.Respond(Changes(6));

        // The late response from the unresponsive server must not deliver the change twice.
        unresponsive.Respond(Changes(6));
        Assert.Equal(6, Assert.Single((await ExpectChanges()).Changes).Index);
        watch.Tell(new ContinueWatch());
        (await ExpectRequest(7)).Respond(Changes(7));
        Assert.Equal(7, Assert.Single((await ExpectChanges()).Changes).Index);
    }

    [Fact]
    public async Task Watch_tries_other_servers_for_compacted_changes_and_ends_if_none_has_them()
    {
        var watch = await Watch(5);
        (await ExpectRequest(5)).Respond(new ChangesCompacted(30));
        (await ExpectRequest(5)).Respond(Changes(5));
        await ExpectChanges();
        for (var attempt = 0; attempt < WatchCursor.ServersToTry; attempt++)
        {
            (await ExpectRequest(6)).Respond(new ChangesCompacted(40));
        }

        var ended = await _subscriber.ExpectMsgAsync<WatchEnded>();
        Assert.Equal((WatchEnd.Compacted, 6, 40), (ended.End, ended.Next, ended.CompactedIndex));
        await ExpectTerminated(watch);
    }

    [Fact]
    public async Task Watch_of_a_slow_subscriber_ends_with_the_index_to_resume_from()
    {
        var watch = await Watch(5);
        (await ExpectRequest(5)).Respond(Changes(5));
        (await ExpectRequest(6)).Respond(Changes(6));
        Assert.Equal(6, (await ExpectChanges()).Next);
        await _subscriber.ExpectNoMsgAsync(AckTimeout * 0.9);
        var ended = await _subscriber.ExpectMsgAsync<WatchEnded>();
        Assert.Equal((WatchEnd.TooSlow, 6), (ended.End, ended.Next));
        await ExpectTerminated(watch);
    }

    [Fact]
    public async Task Watch_ends_on_request_or_when_its_subscriber_stops()
    {
        var watch = await Watch(5);
        watch.Tell(new StopWatching());
        await ExpectTerminated(watch);

        var subscriber = Sys.ActorOf(ForwardActor.Props(_subscriber));
        var orphan = await Watch(5, subscriber);
        Sys.Stop(subscriber);
        await ExpectTerminated(orphan);
    }

    [Fact]
    public async Task Watch_is_refused_without_a_change_feed_at_a_negative_index_or_beyond_the_limit()
    {
        var watch = await Watch(5);
        for (var attempt = 0; attempt < WatchCursor.ServersToTry; attempt++)
        {
            (await ExpectRequest(5)).Respond(new InvalidRequest("the state machine tells no changes"));
        }

        Assert.Equal(WatchEnd.Refused, (await _subscriber.ExpectMsgAsync<WatchEnded>()).End);
        await ExpectTerminated(watch);

        _client.Tell(new Watch(_subscriber, -1));
        Assert.Equal(WatchEnd.Refused, (await _subscriber.ExpectMsgAsync<WatchEnded>()).End);

        await Watch(5);
        _client.Tell(new Watch(_subscriber, 5, new byte[] { 1 }));
        await _subscriber.ExpectMsgAsync<WatchStarted>();
        _client.Tell(new Watch(_subscriber, 5, new byte[] { 2 }));
        Assert.Equal(WatchEnd.Refused, (await _subscriber.ExpectMsgAsync<WatchEnded>()).End);
    }

    private static ChangesRead Changes(params long[] indexes) =>
        new(indexes[^1] + 1, [.. indexes.Select(static index => new KeyChange(index, new byte[] { 1 }, new byte[] { 2 }))]);

    private async Task<IActorRef> Watch(long from, IActorRef? subscriber = null)
    {
        _client.Tell(new Watch(subscriber ?? _subscriber, from));
        await _subscriber.ExpectMsgAsync<WatchStarted>();
        _subscriber.Watch(_subscriber.LastSender);
        return _subscriber.LastSender;
    }

    private async Task<CapturedRequest> ExpectRequest(long from)
    {
        var request = await NextRequestAsync();
        Assert.Equal(from, ((ReadChanges)request.Request).From);
        return request;
    }

    private async Task<KeysChanged> ExpectChanges() => await _subscriber.ExpectMsgAsync<KeysChanged>();

    private async Task ExpectTerminated(IActorRef watch) =>
        Assert.Equal(watch, (await _subscriber.ExpectMsgAsync<Terminated>()).ActorRef);
}
