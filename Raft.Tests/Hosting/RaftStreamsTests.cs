using Akka.Streams;
using Akka.Streams.Dsl;
using Akka.Streams.Supervision;
using Microsoft.Extensions.Logging.Abstractions;
using Raft.Hosting;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Hosting;

public sealed class RaftStreamsTests(ITestOutputHelper output)
    : Akka.TestKit.Xunit2.TestKit("akka.test.single-expect-default = 60s", output)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(2000)]
    public async Task Flow_applies_and_emits_in_order_and_the_source_reports_the_same_changes(int parallelism)
    {
        await using var runtime = Start();
        var client = runtime.GetClient("shelf");
        var random = new Random(parallelism);
        var commands = Enumerable.Range(0, Math.Min(50 * parallelism, 3000))
            .Select(_ => new Shelf.Add("tea", random.Next(1, 1000)))
            .ToList();
        var total = 0;
        var expected = commands.ConvertAll(command => (command, total += command.Count));
        var changes = client.WatchSource<string, int>(Shelf.Table, after: 0)
            .Take(commands.Count)
            .RunWith(Sink.Seq<Change<string, int>>(), Sys.Materializer());

        var results = await RunAsync(Source.From(commands).Via(client.ApplyFlow<Shelf.Add, int>(parallelism)));

        Assert.Equal(expected, results);
        var watched = await changes.WaitAsync(Timeout);
        Assert.Equal(expected.Select(static one => one.Item2), watched.Select(static change => change.Value));
    }

    [Fact]
    public async Task Flow_emits_the_earlier_results_before_a_later_failure_and_limits_the_commands_in_flight()
    {
        var actor = CreateTestProbe();
        var flow = new RaftClient(actor, Timeout).ApplyFlow<Shelf.Add, int>(parallelism: 2);
        var commands = Enumerable.Range(1, 9).Select(static count => new Shelf.Add("tea", count));
        _ = Source.From(commands).Via(flow).Select(static one => one.Result)
            .RunWith(Sink.ActorRef<int>(TestActor, "completed", static cause => new Status.Failure(cause)), Sys.Materializer());
        await actor.ExpectMsgAsync<ClientRequest>();
        var first = actor.LastSender;
        await actor.ExpectMsgAsync<ClientRequest>();

        actor.Reply(new InvalidRequest("the second fails"));
        await actor.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(300));
        first.Tell(new Applied(1, 1, 1));

        await ExpectMsgAsync(1);
        Assert.Contains("the second fails", (await ExpectMsgAsync<Status.Failure>()).Cause.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Resuming_flow_skips_a_failed_command_and_a_key_makes_a_repeat_harmless()
    {
        await using var runtime = Start();
        var client = runtime.GetClient("shelf");
        Shelf.Add[] commands = [new("tea", 1), new("tea", -1), new("tea", 2), new("tea", 1)];
        var flow = client.ApplyFlow<Shelf.Add, int>(idempotencyKey: static add => $"{add.Count}")
            .WithAttributes(ActorAttributes.CreateSupervisionStrategy(Deciders.ResumingDecider));

        var results = await RunAsync(Source.From(commands).Via(flow));
        var cleared = await RunAsync(Source.Single(new Shelf.Clear("tea")).Via(client.ApplyFlow<Shelf.Clear>()));

        Assert.Equal([1, 3, 1], results.Select(static one => one.Result));
        Assert.Equal([new Shelf.Clear("tea")], cleared);
        Assert.Empty(Assert.Single(await RunAsync(client.FollowSource<string, int>(Shelf.Table).Take(1))).Rows);
    }

    [Fact]
    public async Task Source_of_an_unknown_table_fails_its_stream()
    {
        await using var runtime = Start();

        var failure = await Assert.ThrowsAsync<RaftRequestException>(
            () => RunAsync(runtime.GetClient("shelf").WatchSource<string, int>("Stock")));

        Assert.Contains("no table 'Stock'", failure.Message, StringComparison.Ordinal);
    }

    /// <summary>A table that does not change would otherwise be polled for ever, by a stream that nobody reads.</summary>
    [Fact]
    public async Task Cancelled_source_cancels_its_pending_read()
    {
        var actor = CreateTestProbe();
        var stop = new RaftClient(actor).WatchSource<string, int>(Shelf.Table)
            .ViaMaterialized(KillSwitches.Single<Change<string, int>>(), Keep.Right)
            .To(Sink.Ignore<Change<string, int>>())
            .Run(Sys.Materializer());
        var read = await actor.ExpectMsgAsync<ClientRequest>();

        stop.Shutdown();

        await Poll.UntilAsync(() => read.Cancellation.IsCancellationRequested, TimeSpan.FromSeconds(30));
    }

    private static RaftRuntime Start() => RaftRuntime.Start(
        static raft => raft.AddGroup<Shelf>("shelf").UseTemporaryServer()
            .ConfigureClients(static client => client with { Timeout = Timeout }),
        loggers: NullLoggerFactory.Instance);

    private Task<IImmutableList<T>> RunAsync<T, TMaterialized>(Source<T, TMaterialized> source) =>
        source.RunWith(Sink.Seq<T>(), Sys.Materializer()).WaitAsync(Timeout);
}
