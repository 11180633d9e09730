using System.Diagnostics;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Raft.Hosting;
using Raft.TestKit;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Hosting;

/// <summary>Tests that thousands of watches in one process work, and that a view outlasts what happens to its group.</summary>
[Trait("Category", LongTest.Category)]
public sealed class ManyWatchesTests(ITestOutputHelper output)
    : Akka.TestKit.Xunit2.TestKit("akka.test.single-expect-default = 60s", output)
{
    private const int Watches = 10_000;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task Ten_thousand_views_in_a_client_only_process_get_their_rows_across_a_restore_and_a_restart()
    {
        var clock = Stopwatch.StartNew();
        await using var cluster = RaftTestCluster.Start(
            1, static raft => raft.AddGroup<Shelf>("shelf"), NullLoggerFactory.Instance);
        var client = cluster[await cluster.StartClientAsync()].GetClient("shelf");
        await client.ApplyAsync(new Shelf.Add("item0", 1), Timeout);
        using var backup = new MemoryStream();
        await cluster[0].Backups.WriteAsync(backup);
        Output.WriteLine($"a backup: {clock.Elapsed}");
        var shown = new int[Watches];
        Array.Fill(shown, -1);
        for (var view = 0; view < Watches; view++)
        {
            Sys.ActorOf(Props.Create<View>(client.Actor, shown, view));
        }

        await ExpectAsync("the first rows", 1, 0);
        await client.ApplyAsync(new Shelf.Add("item1", 5), Timeout);
        await ExpectAsync("a change", 1, 5);

        backup.Position = 0;
        await cluster[0].Backups.RestoreAsync(backup);
        await ExpectAsync("a restore", 1, 0);

        await cluster.RestartAsync("n1");
        await client.ApplyAsync(new Shelf.Add("item0", 2), Timeout);
        await ExpectAsync("a restart", 3, 0);

        async Task ExpectAsync(string step, int even, int odd)
        {
            await Poll.UntilAsync(() => shown.Index().All(view => view.Item == (view.Index % 2 == 0 ? even : odd)));
            Output.WriteLine($"{step}: {clock.Elapsed}");
        }
    }

    [Fact]
    public async Task Watches_of_ten_thousand_prefixes_get_only_their_own_changes()
    {
        await using var runtime = RaftRuntime.Start(
            static raft => raft.AddDictionary<string, int>("prices").UseTemporaryServer(), loggers: NullLoggerFactory.Instance);
        var prices = runtime.GetDictionary<string, int>("prices");
        var client = runtime.ClientOfDictionary("prices");
        await prices.SetAsync("first", 0);
        using var stop = new CancellationTokenSource(Timeout);
        var idleResponses = 0;
        var watches = Enumerable.Range(0, Watches).Select(WatchAsync).ToList();

        // A watch that the server refuses gets no empty response.
        await Poll.UntilAsync(() => Volatile.Read(ref idleResponses) == Watches, TimeSpan.FromSeconds(30));
        await Task.WhenAll(Enumerable.Range(0, Watches).Select(number => prices.SetAsync($"{number}/", number)));

        Assert.Equal(Enumerable.Range(0, Watches).Select(static number => $"prices/{number}/"), await Task.WhenAll(watches));

        async Task<string> WatchAsync(int number)
        {
            var responses = 0;
            var prefix = Encoding.UTF8.GetBytes($"prices/{number}/");
            await foreach (var read in client.ReadChangesAsync(0, default, prefix, client.Settings.WatchWait, stop.Token))
            {
                if (!read.Changes.IsEmpty)
                {
                    return Encoding.UTF8.GetString(Assert.Single(read.Changes).Key.Span);
                }

                if (++responses == 3)
                {
                    Interlocked.Increment(ref idleResponses);
                }
            }

            return string.Empty;
        }
    }

    [Fact]
    public async Task View_learns_that_it_is_out_of_date_and_gets_all_rows_once_the_group_is_back()
    {
        await using var cluster = RaftTestCluster.Start(
            1,
            static raft => raft.AddGroup<Shelf>("shelf")
                .ConfigureClients(static client => client with { WatchTimeout = TimeSpan.FromSeconds(5) }),
            NullLoggerFactory.Instance);
        var client = cluster[await cluster.StartClientAsync()].GetClient("shelf");
        await client.ApplyAsync(new Shelf.Add("tea", 1), Timeout);
        client.Actor.Tell(new FollowTable<string, int>(TestActor, Shelf.Table));
        await ExpectMsgAsync<WatchStarted>();
        await ExpectMsgAsync<TableUpdate<string, int>>();
        LastSender.Tell(new ContinueWatch());

        await cluster.KillAsync("n1");
        Assert.Equal(WatchEnd.TimedOut, (await ExpectMsgAsync<WatchEnded>()).End);
        await cluster.StartAsync("n1");

        await FishForMessageAsync<object>(static message => message is WatchStarted);
        Assert.Equal("tea", Assert.Single((await ExpectMsgAsync<TableUpdate<string, int>>()).Changes).Key);
    }

    private sealed class View : ReceiveActor
    {
        public View(IActorRef shelf, int[] shown, int position)
        {
            var item = $"item{position % 2}";
            shelf.Tell(new FollowTable<string, int>(Self, Shelf.Table) { Range = rows => rows.From(item).Before($"{item}!") });
            Receive<WatchStarted>(static _ => { });
            Receive<WatchEnded>(_ => shown[position] = -1);
            Receive<TableUpdate<string, int>>(update =>
            {
                shown[position] = update.Rows.Values.Sum();
                Sender.Tell(new ContinueWatch());
            });
        }
    }
}
