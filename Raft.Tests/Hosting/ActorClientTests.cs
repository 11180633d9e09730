using Akka;
using Microsoft.Extensions.Logging.Abstractions;
using Raft.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Hosting;

/// <summary>Tests the typed results and changes that an actor of another actor system gets from a real server.</summary>
public sealed class ActorClientTests(ITestOutputHelper output)
    : Akka.TestKit.Xunit2.TestKit("akka.test.single-expect-default = 60s", output)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task Typed_responses_carry_their_request_and_the_chosen_sender()
    {
        await using var runtime = Start();
        var shelf = runtime.GetClient("shelf").Actor;
        var customer = CreateTestProbe();

        shelf.TellApply(new Shelf.Add("tea", 2), TestActor, customer, idempotencyKey: "once", Timeout);
        await ExpectMsgFromAsync(customer, new Applied<int>(new Shelf.Add("tea", 2), 2));
        shelf.TellApply(new Shelf.Add("tea", 2), TestActor, idempotencyKey: "once");
        await ExpectMsgAsync(new Applied<int>(new Shelf.Add("tea", 2), 2));
        shelf.TellRead(new Shelf.Count("tea"), TestActor);
        var read = await ExpectMsgAsync<ReadResult<int>>();
        shelf.TellApply(new Shelf.Add("tea", -1), TestActor, customer);
        var failed = await ExpectMsgAsync<RequestFailed>();
        Assert.Equal(customer.Ref, LastSender);
        shelf.TellApply(new Shelf.Clear("tea"), TestActor);
        await ExpectMsgAsync(new Applied<Done>(new Shelf.Clear("tea"), Done.Instance));

        Assert.Equal(2, read.Result);
        Assert.Equal(new Shelf.Add("tea", -1), failed.Request);
        Assert.IsType<CommandFailed>(failed.Failure);
        shelf.Tell(new WatchTable<string, int>(TestActor, Shelf.Table, read.Revision + 1));
        await ExpectMsgAsync<WatchStarted>();
        Assert.True(Assert.Single((await ExpectMsgAsync<RowsChanged<string, int>>()).Changes).IsRemoved);
    }

    [Theory]
    [InlineData("WatchTable")]
    [InlineData("FollowTable")]
    [InlineData("FollowTable with a range")]
    [InlineData("Watch")]
    public async Task Repeated_subscription_replaces_the_earlier_one_even_at_the_limit(string kind)
    {
        await using var runtime = Start(static settings => settings with { MaxWatches = 1 });
        var client = runtime.GetClient("shelf");
        await client.ApplyAsync(new Shelf.Add("tea", 1), Timeout);
        var subscriber = CreateTestProbe();
        var first = await SubscribeAsync();
        await WatchAsync(first);

        var second = await SubscribeAsync();

        await ExpectTerminatedAsync(first);
        Assert.NotEqual(first, second);
        client.Actor.Tell(new FollowTable<string, int>(subscriber, Shelf.Table) { Range = static rows => rows.From("u") });
        var other = await subscriber.FishForMessageAsync<object>(static message => message is WatchEnded, Timeout);
        Assert.Contains(nameof(RaftClientSettings.MaxWatches), ((WatchEnded)other).Reason, StringComparison.Ordinal);

        async Task<IActorRef> SubscribeAsync()
        {
            var from = "t";
            var follow = new FollowTable<string, int>(subscriber, Shelf.Table);
            client.Actor.Tell(kind switch
            {
                "WatchTable" => new WatchTable<string, int>(subscriber, Shelf.Table),
                "FollowTable" => follow,
                "Watch" => new Watch(subscriber, From: 0, new byte[] { 1 }),
                _ => follow with { Range = rows => rows.From(from) },
            });
            var started = await subscriber.FishForMessageAsync<object>(static one => one is WatchStarted or WatchEnded, Timeout);
            Assert.IsType<WatchStarted>(started);
            return subscriber.LastSender;
        }
    }

    [Fact]
    public async Task Result_of_another_type_is_a_failure_whose_command_was_applied()
    {
        var client = CreateTestProbe();

        client.Ref.TellApply(new Shelf.Add("tea", 1), TestActor);
        await client.ExpectMsgAsync<Apply>();
        client.Reply(new Applied(1, 1, "one"));

        Assert.Equal(RaftOutcome.Done, Assert.IsType<WrongResultType>((await ExpectMsgAsync<RequestFailed>()).Failure).Outcome);
    }

    [Fact]
    public async Task Client_in_another_process_is_refused()
    {
        await using var runtime = Start();
        var provider = ((ExtendedActorSystem)runtime.ActorSystem).Provider;
        var remote = provider.ResolveActorRef("akka.tcp://raft@127.0.0.1:1/user/raft-client-shelf");

        Assert.Throws<ArgumentException>(() => remote.TellApply(new Shelf.Add("tea", 1), TestActor));
    }

    /// <summary>The subscriber ends its watch at random points, and resumes from the last batch that it has processed.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Watch_delivers_each_change_once_and_in_order_across_resumptions(int seed)
    {
        await using var runtime = Start();
        var client = runtime.GetClient("shelf");
        var random = new Random(seed);
        var model = new Dictionary<string, int>();
        var expected = new List<(string, int)>();
        var seen = new List<(string, int)>();
        var next = 1L;
        for (var round = 0; round < 6; round++)
        {
            var subscriber = CreateTestProbe();
            client.Actor.Tell(new WatchTable<string, int>(subscriber, Shelf.Table, next));
            await subscriber.ExpectMsgAsync<WatchStarted>();
            for (var left = random.Next(1, 9); left > 0; left--)
            {
                var add = new Shelf.Add($"item{random.Next(3)}", random.Next(1, 5));
                model[add.Item] = model.GetValueOrDefault(add.Item) + add.Count;
                expected.Add((add.Item, model[add.Item]));
                await client.ApplyAsync(add, Timeout);
            }

            do
            {
                var batch = await subscriber.ExpectMsgAsync<RowsChanged<string, int>>();
                seen.AddRange(batch.Changes.Select(static change => (change.Key, change.Value)));
                next = batch.Next;
                subscriber.Reply(new ContinueWatch());
            }
            while (seen.Count < expected.Count && (round == 5 || random.Next(2) == 0));

            subscriber.Reply(new StopWatching());
        }

        Assert.Equal(expected, seen);
    }

    [Fact]
    public async Task Watch_from_now_reports_every_command_after_it_has_started()
    {
        await using var runtime = Start();
        var client = runtime.GetClient("shelf");
        await client.ApplyAsync(new Shelf.Add("before", 1), Timeout);

        client.Actor.Tell(new WatchTable<string, int>(TestActor, Shelf.Table));
        await ExpectMsgAsync<WatchStarted>();
        await client.ApplyAsync(new Shelf.Add("after", 1), Timeout);

        Assert.Equal("after", Assert.Single((await ExpectMsgAsync<RowsChanged<string, int>>()).Changes).Key);
    }

    [Fact]
    public async Task Follower_gets_its_range_and_no_further_update_until_it_acknowledges()
    {
        await using var runtime = Start(static client => client with { WatchAckTimeout = TimeSpan.FromSeconds(1) });
        var client = runtime.GetClient("shelf");
        await client.ApplyAsync(new Shelf.Add("coffee", 1), Timeout);
        await client.ApplyAsync(new Shelf.Add("tea", 2), Timeout);

        client.Actor.Tell(new FollowTable<string, int>(TestActor, Shelf.Table) { Range = static rows => rows.From("t") });
        await ExpectMsgAsync<WatchStarted>();
        var first = await ExpectMsgAsync<TableUpdate<string, int>>();
        await client.ApplyAsync(new Shelf.Add("tea", 3), Timeout);

        Assert.Equal([new("tea", 2)], first.Rows.ToList());
        var ended = await ExpectMsgAsync<WatchEnded>();
        Assert.Equal((WatchEnd.TooSlow, first.Revision + 1), (ended.End, ended.Next));

        LastSender.Tell(new ContinueWatch());
        await ExpectMsgAsync<WatchStarted>();
        Assert.Equal([new("tea", 5)], (await ExpectMsgAsync<TableUpdate<string, int>>()).Rows.ToList());
    }

    [Fact]
    public async Task Watch_that_cannot_deliver_true_rows_ends_with_the_reason_and_no_longer_counts_towards_the_limit()
    {
        await using var runtime = Start(static client => client with { MaxWatches = 1 });
        var client = runtime.GetClient("shelf");
        await client.ApplyAsync(new Shelf.Add("tea", 2), Timeout);
        (object Watch, string Reason)[] mistakes =
        [
            (new WatchTable<string, int>(TestActor, "Stock"), "no table 'Stock'"),
            (new FollowTable<string, int>(TestActor, "Stock"), "no table 'Stock'"),
            (new WatchTable<string, bool>(TestActor, Shelf.Table, 1), "cannot be read"),
            (new WatchTable<Guid, int>(TestActor, Shelf.Table), "cannot be read"),
            (new FollowTable<string, int>(TestActor, Shelf.Table) { Range = static _ => null! }, "must narrow its argument"),
        ];

        foreach (var (watch, reason) in mistakes)
        {
            // The client learns of the last watch's end a moment after the subscriber.
            var ended = await Poll.ReadUntilAsync(
                async () =>
                {
                    client.Actor.Tell(watch);
                    return await ExpectMsgAsync<WatchEnded>();
                },
                static end => !end.Reason.Contains(nameof(RaftClientSettings.MaxWatches), StringComparison.Ordinal));
            Assert.Equal(WatchEnd.Refused, ended.End);
            Assert.Contains(reason, ended.Reason, StringComparison.Ordinal);
        }
    }

    /// <summary>Containers start one after another, so a process may watch long before its group has a leader.</summary>
    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Every_kind_of_watch_outlasts_the_timeout_of_requests_before_the_first_leader()
    {
        using var directory = new TemporaryDirectory();
        using var stop = new CancellationTokenSource(Timeout);
        var ports = HostGroup.FreePorts(2);
        await using var first = StartServer("n1");
        var client = first.GetClient("shelf");
        client.Actor.Tell(new WatchTable<string, int>(TestActor, Shelf.Table, From: 1));
        Task[] watches =
        [
            client.WatchAsync<string, int>(Shelf.Table, after: 0).FirstAsync(stop.Token).AsTask(),
            client.FollowAsync<string, int>(Shelf.Table).FirstAsync(stop.Token).AsTask(),
            client.WatchAsync(from: 1).FirstAsync(stop.Token).AsTask(),
            first.GetDictionary<string, int>("prices").WatchAsync().FirstAsync(stop.Token).AsTask(),
        ];
        await Assert.ThrowsAsync<RaftRequestException>(() => client.ReadAsync(new Shelf.Count("tea")));

        await using var second = StartServer("n2");
        await client.ApplyAsync(new Shelf.Add("tea", 1), Timeout);
        await Poll.UntilAsync(async () =>
            await Record.ExceptionAsync(() => first.GetDictionary<string, int>("prices").SetAsync("tea", 3)) is null);

        await Task.WhenAll(watches);
        await ExpectMsgAsync<WatchStarted>();
        await ExpectMsgAsync<RowsChanged<string, int>>();

        RaftRuntime StartServer(string id) => RaftRuntime.Start(
            static raft => raft.AddGroup<Shelf>("shelf").AddDictionary<string, int>("prices")
                .ConfigureClients(static client => client with { Timeout = TimeSpan.FromSeconds(1) }),
            RaftConfigurationTests.Of(
                $"ServerId={id}", $"Servers=n1@127.0.0.1:{ports[0]},n2@127.0.0.1:{ports[1]}",
                $"Storage:Directory={directory.Path}"),
            NullLoggerFactory.Instance);
    }

    private static RaftRuntime Start(Func<RaftClientSettings, RaftClientSettings>? client = null) => RaftRuntime.Start(
        raft => raft.AddGroup<Shelf>("shelf").UseTemporaryServer().ConfigureClients(client ?? (static same => same)),
        loggers: NullLoggerFactory.Instance);
}
