using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.Logging.Abstractions;
using Raft.Hosting;
using Raft.TestKit;
using Raft.Tests.Actors.Common.Telemetry;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Hosting;

/// <summary>Tests that a request is traced and measured, however it is sent.</summary>
public sealed class ClientTelemetryTests : Akka.TestKit.Xunit2.TestKit
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private readonly ConcurrentQueue<Activity> _spans = new();
    private readonly ActivityTraceId _trace = ActivityTraceId.CreateRandom();
    private readonly ActivityListener _listener;

    public ClientTelemetryTests(ITestOutputHelper output)
        : base("akka.test.single-expect-default = 60s", output)
    {
        _listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == RaftTelemetry.ActivitySourceName,
            Sample = (ref options) =>
                options.Parent.TraceId == _trace ? ActivitySamplingResult.AllDataAndRecorded : ActivitySamplingResult.None,
            ActivityStopped = span =>
            {
                if (span.TraceId == _trace)
                {
                    _spans.Enqueue(span);
                }
            },
        };
        ActivitySource.AddActivityListener(_listener);
    }

    [Fact]
    public async Task Every_way_of_sending_joins_the_current_or_the_given_span()
    {
        await using var runtime = RaftRuntime.Start(
            static raft => raft.AddGroup<Shelf>("shelf").UseTemporaryServer(), loggers: NullLoggerFactory.Instance);
        var client = runtime.GetClient("shelf");
        var add = new Shelf.Add("tea", 1);
        var count = new Shelf.Count("tea");
        await client.ApplyAsync(add, Timeout);
        (string Handler, bool IsCurrent, Action<string> Send)[] ways =
        [
            ("raft.handle", true, _ => client.Actor.TellApply(add, TestActor)),
            ("raft.query", true, _ => client.Actor.TellRead(count, TestActor, timeout: Timeout)),
            ("raft.handle", true, _ => client.Actor.Tell(new Apply(add), TestActor)),
            ("raft.query", true, _ => client.Actor.Tell(new ClientRequest(new Read(count)) { Context = 1 }, TestActor)),
            ("raft.query", true, _ => client.ReadAsync(count).PipeTo(TestActor)),
            ("raft.handle", true, _ => client.ApplyAsync(add).PipeTo(TestActor)),
            ("raft.handle", false, id => client.Actor.Tell(new ClientRequest(new Apply(add) { TraceParent = id }), TestActor)),
            ("raft.query", false, id => client.Actor.Tell(new Read(count) { TraceParent = id }, TestActor)),
            ("raft.handle", false, id => client.RequestAsync<Applied>(new Apply(add) { TraceParent = id }).PipeTo(TestActor)),
        ];

        foreach (var (handler, isCurrent, send) in ways)
        {
            using var parent = StartParent();
            Activity.Current = isCurrent ? parent : null;
            send(parent.Id!);
            Assert.Same(isCurrent ? parent : null, Activity.Current);
            await ExpectMsgAsync<object>();

            var request = await FindAsync("raft.request", parent);
            Assert.Equal(handler == "raft.handle" ? "Add" : "Count", request.Tags.First().Value);
            await FindAsync(handler, request);
        }
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Client_only_process_records_durations_retries_and_failures()
    {
        const string Group = "client-telemetry";
        using var recorder = new MetricsRecorder(static measured =>
            measured.Name.StartsWith("raft.client.", StringComparison.Ordinal) && measured.Tags["group"] == Group);
        await using var cluster = RaftTestCluster.Start(
            1, static raft => raft.AddGroup<Shelf>(Group), NullLoggerFactory.Instance);
        var shelf = cluster[await cluster.StartClientAsync()].GetClient(Group).Actor;
        shelf.TellApply(new Shelf.Add("tea", 1), TestActor, timeout: Timeout);
        await ExpectMsgAsync<Applied<int>>();

        await cluster.IsolateAsync("n1");
        using var parent = StartParent();
        shelf.TellApply(new Shelf.Add("tea", 1), TestActor, timeout: TimeSpan.FromSeconds(5));
        await ExpectMsgAsync<RequestFailed>();

        var durations = recorder.All.Where(static measured => measured.Name == "raft.client.duration").ToList();
        Assert.Equal(["success", "unknown"], durations.Select(static measured => measured.Tags["outcome"]));
        Assert.InRange(durations[1].Value, 4.9, 60);
        Assert.Contains(recorder.All, static measured => measured.Name == "raft.client.retries");
        var failure = Assert.Single(recorder.All, static measured => measured.Name == "raft.client.failures");
        Assert.Equal(("apply", nameof(DeadlineExceeded)), (failure.Tags["request"], failure.Tags["reason"]));
        var span = await FindAsync("raft.request", parent);
        Assert.Equal(ActivityStatusCode.Error, span.Status);
        Assert.Contains(span.Events, static retry => retry.Name == "raft.retry");
    }

    protected override void AfterAll()
    {
        _listener.Dispose();
        base.AfterAll();
    }

    private Activity StartParent() =>
        new Activity("order").SetParentId(_trace, ActivitySpanId.CreateRandom(), ActivityTraceFlags.Recorded).Start();

    private async Task<Activity> FindAsync(string name, Activity parent) => (await Poll.ReadUntilAsync(
        () => Task.FromResult(_spans.SingleOrDefault(span => span.DisplayName == name && span.ParentSpanId == parent.SpanId)),
        static span => span is not null,
        TimeSpan.FromSeconds(20)))!;
}
