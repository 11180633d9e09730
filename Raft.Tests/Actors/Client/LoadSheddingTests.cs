using System.Collections.Concurrent;
using Akka.Streams;
using Akka.Streams.Dsl;
using Microsoft.Extensions.Logging.Abstractions;
using Raft.Actors.Node.Consensus.Proposals;
using Raft.Actors.StateMachine.Replica.Workers;
using Raft.Hosting;
using Raft.Tests.Backups.Archiving;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Client;

/// <summary>Tests real servers whose handler is too slow for their load, and the measurements behind their decisions.</summary>
public sealed class LoadSheddingTests
{
    private static readonly TimeSpan HandlerTime = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Spike_is_refused_as_not_done_while_an_operator_and_a_flow_get_through()
    {
        var ran = new ConcurrentQueue<int>();
        await using var runtime = Start(ran, Timeout);
        var client = runtime.GetClient("work");
        await client.ApplyAsync(new Work(0), TimeSpan.FromMinutes(1));

        var spike = Enumerable.Range(1, 2000).Select(number => FindFailureAsync(client.ApplyAsync(new Work(number)))).ToList();
        await spike[100];
        var flow = Source.From(Enumerable.Range(3000, 100).Select(static number => new Work(number)))
            .Via(client.ApplyFlow<Work, int>(parallelism: 100))
            .RunWith(Sink.Seq<(Work, int)>(), runtime.ActorSystem.Materializer());
        await client.ApplyWithPolicyAsync(new Apply(new Work(-1)), OverloadPolicy.Overtake, default);
        var failures = await Task.WhenAll(spike);

        Assert.Equal(100, (await flow).Count);

        // At most 250 handlers fit into the timeout, and a slower machine only refuses more. The benchmark has the exact shares.
        Assert.InRange(failures.Count(static failure => failure is Overloaded { Outcome: RaftOutcome.NotDone }), 1500, 2000);
        var ranOfSpike = ran.Where(static number => number is > 0 and <= 2000).ToList();
        Assert.DoesNotContain(ranOfSpike, number => failures[number - 1]?.Outcome == RaftOutcome.NotDone);
        Assert.Equal(ranOfSpike.Order(), ranOfSpike);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Spike_after_cheap_commands_is_refused_as_not_done()
    {
        var ran = new ConcurrentQueue<int>();
        await using var runtime = Start(ran, Timeout);
        var client = runtime.GetClient("work");

        // These open the client's window, and make the leader take every command for cheap.
        await Task.WhenAll(Enumerable.Range(1, 3000).Select(
            number => client.ApplyAsync(new Work(-number) { Pause = -HandlerTime }, TimeSpan.FromMinutes(1))));

        var failures = await Task.WhenAll(
            Enumerable.Range(0, 1000).Select(number => FindFailureAsync(client.ApplyAsync(new Work(number)))));

        Assert.InRange(failures.Count(static failure => failure is Overloaded { Outcome: RaftOutcome.NotDone }), 700, 1000);
        Assert.DoesNotContain(ran, number => number >= 0 && failures[number]?.Outcome == RaftOutcome.NotDone);
    }

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(0)]
    [InlineData(2000)]
    public async Task Burst_that_fits_its_timeouts_succeeds_also_after_a_pause(int pauseMilliseconds)
    {
        var ran = new ConcurrentQueue<int>();
        await using var runtime = Start(ran, TimeSpan.FromMinutes(1));
        var client = runtime.GetClient("work");
        await client.ApplyAsync(new Work(0) { Pause = TimeSpan.FromMilliseconds(pauseMilliseconds) });

        // This is four times the backlog that the leader admits from clients.
        await Task.WhenAll(Enumerable.Range(1, 200).Select(number => client.ApplyAsync(new Work(number))));

        Assert.Equal(Enumerable.Range(0, 201), ran);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Forwarded_commands_are_refused_as_not_done_once_their_cost_is_known()
    {
        var ran = new ConcurrentQueue<int>();
        await using var cluster = new ArchivingCluster(3)
        {
            Groups = raft => raft.AddGroup(ArchivingCluster.Diary, () => new Worker(ran)),
            Settings = "apply-on-follower = forward",
        }.Start();
        await Task.WhenAll(Enumerable.Range(1, 30).Select(number => cluster.Client.ApplyAsync(new Work(-number))));
        await cluster.LeadAsync(0);
        await Task.WhenAll(Enumerable.Range(31, 30).Select(number => cluster.Client.ApplyAsync(new Work(-number))));
        var follower = cluster.Servers[1].GetServer(ArchivingCluster.Diary);

        var responses = await Task.WhenAll(Enumerable.Range(0, 600).Select(
            number => follower.Ask<object>(new Apply(new Work(number)) { Timeout = TimeSpan.FromSeconds(2) })));

        Assert.InRange(responses.Count(static response => response is Overloaded { Outcome: RaftOutcome.NotDone }), 400, 599);
        Assert.DoesNotContain(ran, number => number >= 0 && responses[number] is RaftFailure { Outcome: RaftOutcome.NotDone });
    }

    [Fact]
    public void Service_time_follows_slow_commands_at_once_but_is_not_sustained_by_one_pause()
    {
        var meter = new ServiceTimeMeter();
        var fast = TimeSpan.FromMilliseconds(1);
        for (var window = 0; window < 20; window++)
        {
            meter.Record(fast, commands: 100, TimeSpan.Zero);
        }

        meter.Record(TimeSpan.FromSeconds(3), commands: 1, TimeSpan.Zero);
        Assert.Equal(new ServiceTime(TimeSpan.FromSeconds(3), fast / 100), meter.Read(TimeSpan.Zero));

        meter.Record(10 * HandlerTime, commands: 10, TimeSpan.Zero);
        Assert.Equal(new ServiceTime(HandlerTime, HandlerTime), meter.Read(TimeSpan.Zero));
        Assert.Equal(default, meter.Read(TimeSpan.FromSeconds(6)));
    }

    [Fact]
    public void Service_time_is_not_sustained_by_the_first_commands_of_a_cold_process()
    {
        var meter = new ServiceTimeMeter();

        meter.Record(TimeSpan.FromMilliseconds(90), commands: 1, TimeSpan.Zero);
        meter.Record(TimeSpan.FromMilliseconds(30), commands: 1, TimeSpan.Zero);

        Assert.Equal(new ServiceTime(TimeSpan.FromMilliseconds(60), TimeSpan.Zero), meter.Read(TimeSpan.Zero));
    }

    [Fact]
    public void Commit_rate_predicts_a_narrow_disk_but_ignores_the_latency_of_small_writes()
    {
        const int Mebibyte = 1024 * 1024;
        var second = TimeSpan.FromSeconds(1);
        var (narrow, distant) = (new CommitRate(), new CommitRate());
        for (var write = 1; write <= 2; write++)
        {
            narrow.Record(Mebibyte, admittedAt: TimeSpan.Zero, now: write * second);
            distant.Record(100, admittedAt: TimeSpan.Zero, now: write * second);
        }

        Assert.Equal(30 * second, narrow.Predict(30 * Mebibyte, 2 * second));
        Assert.Equal(TimeSpan.Zero, distant.Predict(30 * Mebibyte, 2 * second));
    }

    private static RaftRuntime Start(ConcurrentQueue<int> ran, TimeSpan timeout) => RaftRuntime.Start(
        raft => raft.AddGroup("work", () => new Worker(ran)).UseTemporaryServer()
            .ConfigureClients(client => client with { Timeout = timeout }),
        loggers: NullLoggerFactory.Instance);

    private static async Task<RaftFailure?> FindFailureAsync(Task call) =>
        (await Record.ExceptionAsync(() => call) as RaftRequestException)?.Failure;

    public sealed record Work(int Number) : IRaftCommand<int>
    {
        public TimeSpan Pause { get; init; }
    }

    private sealed class Worker : TypedStateMachine<int>
    {
        public Worker(ConcurrentQueue<int> ran) => Command<Work, int>(work =>
        {
            ran.Enqueue(work.Number);
            using var never = new ManualResetEventSlim(initialState: false, spinCount: 0);
            never.Wait(HandlerTime + work.Pause);
            return ++State;
        });
    }
}
