using System.Diagnostics;
using System.Text.Json.Nodes;
using System.Threading.Channels;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Raft.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Outbox;

/// <summary>Tests the outbox with real handlers, health checks and <c>raftctl</c>.</summary>
public sealed class HostedOutboxTests : Akka.TestKit.Xunit2.TestKit
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private readonly Channel<OutboxMessage<Letter>> _delivered = Channel.CreateUnbounded<OutboxMessage<Letter>>();

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Stuck_message_delays_only_its_key_shows_in_health_and_can_be_dropped()
    {
        await using var app = await StartAsync("stuck-after = 1ms", raft => raft.AddOutboxHandler<Letter>(
            (message, _) => message.Body.Text == "bad" ? throw new IOException("no such address") : Accept(message)));
        var group = ClientOf(app);
        await group.ApplyAsync(new Post("bad", Key: "ann"), Timeout);
        await group.ApplyAsync(new Post("behind", Key: "ann"), Timeout);
        await group.ApplyAsync(new Post("beside", Key: "bob"), Timeout);
        Assert.Equal("beside", (await NextAsync()).Body.Text);
        var problem = await AwaitHealthAsync(app, "no such address");
        string[] url = ["--url", $"{app.Urls.First()}/raft"];

        var listed = JsonNode.Parse((await HostCommands.RunAsync(["outbox", "list", .. url])).Output)!;
        var id = (string)listed["groups"]![0]!["next"]![0]!["id"]!;
        Assert.Contains($"raftctl outbox drop {id}", problem, StringComparison.Ordinal);
        Assert.Contains($"outbox drop {id}", (await HostCommands.RunAsync(["status", .. url])).Output, StringComparison.Ordinal);
        Assert.Equal(0, (await HostCommands.RunAsync(["outbox", "drop", id, .. url])).Code);

        Assert.Equal("behind", (await NextAsync()).Body.Text);
        await AwaitHealthAsync(app, problem: null);
        Assert.NotEqual(0, (await HostCommands.RunAsync(["outbox", "drop", id, .. url])).Code);
        Assert.NotEqual(0, (await HostCommands.RunAsync(["outbox", "drop", "1-2", .. url])).Code);
        await app.StopAsync();
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Client_drops_a_stuck_message_once()
    {
        var stuck = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var app = await StartAsync(string.Empty, raft => raft.AddOutboxHandler<Letter>((message, _) =>
        {
            stuck.TrySetResult(message.Id);
            return message.Body.Text == "bad" ? throw new IOException("no such address") : Accept(message);
        }));
        var group = ClientOf(app);
        await group.ApplyAsync(new Post("bad", Key: "ann"), Timeout);
        await group.ApplyAsync(new Post("behind", Key: "ann"), Timeout);
        var id = await stuck.Task.WaitAsync(Timeout);

        Assert.True(await group.DropOutboxMessageAsync(id));

        Assert.Equal("behind", (await NextAsync()).Body.Text);
        Assert.False(await group.DropOutboxMessageAsync(id));
        await Assert.ThrowsAsync<RaftRequestException>(() => group.DropOutboxMessageAsync("1-2"));
        await app.StopAsync();
    }

    [Fact]
    public async Task Full_outbox_refuses_only_commands_that_send_and_drains_through_a_handler_that_needs_the_group()
    {
        var isOpen = new TaskCompletionSource<IRaftGroup>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var app = await StartAsync("max-bytes = 500b", raft => raft.AddOutboxHandler<Letter>(
            async (message, token) => await (await isOpen.Task).ApplyAsync(new Ring(message.Body.Text), Timeout, token)));
        var group = ClientOf(app);
        await group.ApplyAsync(new Post("a"), Timeout);
        await group.ApplyAsync(new Post("b"), Timeout);
        await group.ApplyAsync(new Forget("so that the leader knows of both"), Timeout);

        var refusal = await Assert.ThrowsAsync<RaftRequestException>(() => group.ApplyAsync(new Post("c"), Timeout));

        Assert.Equal(2, Assert.IsType<OutboxFull>(refusal.Failure).Messages);
        await AwaitHealthAsync(app, "2 messages are undelivered");
        isOpen.SetResult(group);
        await AwaitHealthAsync(app, problem: null);
        await group.ApplyAsync(new Post("d"), Timeout);
        Assert.Equal(["a", "b"], (await group.ReadAsync(new GetRung())).Select(static one => one.Name).Take(2));
        await app.StopAsync();
    }

    [Fact]
    public async Task Handler_that_hangs_or_blocks_is_cancelled_and_retried()
    {
        await using var app = await StartAsync("timeout = 200ms", raft => raft.AddOutboxHandler<Letter>(
            (message, token) => message.Attempt == 1 && token.WaitHandle.WaitOne() ? Task.FromCanceled(token) : Accept(message)));

        await ClientOf(app).ApplyAsync(new Post("a"), Timeout);

        Assert.True((await NextAsync()).Attempt > 1);
        await app.StopAsync();
    }

    [Fact]
    public async Task Message_without_a_handler_is_kept_and_reported()
    {
        await using var app = await StartAsync("stuck-after = 1ms", static _ => { });

        await ClientOf(app).ApplyAsync(new Post("a"), Timeout);

        await AwaitHealthAsync(app, "add one with AddOutboxHandler");
        await app.StopAsync();
    }

    [Fact]
    public async Task Actor_confirms_a_message_only_with_success()
    {
        await using var app = await StartAsync(
            string.Empty, static raft => raft.AddOutboxActor<Letter, HostedOutboxTests>());
        await ClientOf(app).ApplyAsync(new Post("a"), Timeout);

        object[] responses = [new Status.Failure(new IOException()), "thanks", new Status.Success(null)];
        foreach (var (index, response) in responses.Index())
        {
            Assert.Equal(index + 1, (await ExpectMsgAsync<OutboxMessage<Letter>>(Timeout)).Attempt);
            LastSender.Tell(response);
        }

        await ClientOf(app).ApplyAsync(new Post("b"), Timeout);
        Assert.Equal("b", (await ExpectMsgAsync<OutboxMessage<Letter>>(Timeout)).Body.Text);
        LastSender.Tell(new Status.Success(null));
        await app.StopAsync();
    }

    [Fact]
    public async Task Timed_command_that_never_takes_effect_shows_in_health_until_it_is_gone()
    {
        await using var app = await StartAsync(
            string.Empty, static raft => raft.AddGroup<Snooze>("snooze", typeof(Ring)));
        var group = app.Services.GetRequiredKeyedService<RaftClient>("snooze");

        await group.ApplyAsync("start", Timeout);

        await AwaitHealthAsync(app, "a timed command fails to fire", "snooze");
        await group.ApplyAsync("stop", Timeout);
        await AwaitHealthAsync(app, problem: null, "snooze");
        await app.StopAsync();
    }

    [Fact]
    public async Task Outbox_of_a_group_that_was_started_without_the_builder_is_listed_and_can_be_dropped()
    {
        using var directory = new TemporaryDirectory();
        var port = HostGroup.FreePorts(1)[0];
        var address = $"akka.tcp://raft@127.0.0.1:{port}";
        var system = RaftSystem.Create<Planner>("raft", $$"""
            raft.group = mail
            raft.server-id = n1
            raft.servers = [{ id = n1, address = "{{address}}" }]
            raft.storage.directory = {{HoconText.Quote(directory.Path)}}
            akka.loglevel = OFF
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}} }
            """);
        system.StartRaft(static () => new Planner());
        var builder = WebApplication.CreateBuilder(["--environment=Development", "--urls=http://127.0.0.1:0"]);
        builder.Logging.ClearProviders();
        builder.Services.AddSingleton(system);
        await using var app = builder.Build();
        app.MapRaft();
        await app.StartAsync();
        var client = RaftClient.Start(system, new RaftClientSettings { Group = "mail", Contacts = [address] });
        await client.ApplyAsync(new Post("a"), Timeout);
        string[] url = ["--url", $"{app.Urls.First()}/raft"];

        var listed = JsonNode.Parse((await HostCommands.RunAsync(["outbox", "list", .. url])).Output)!;

        var id = (string)Assert.Single(listed["groups"]!.AsArray())!["next"]![0]!["id"]!;
        Assert.Equal(0, (await HostCommands.RunAsync(["outbox", "drop", id, .. url])).Code);
        await app.StopAsync();
        await system.Terminate();
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Full_outbox_drains_through_a_handler_whose_command_sends_the_same_type()
    {
        var isFull = new TaskCompletionSource<IRaftGroup>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var app = await StartAsync("max-bytes = 250b", raft => raft.AddOutboxHandler<Letter>(
            async (message, token) => await (message.Body.Text == "receipt"
                ? Accept(message)
                : (await isFull.Task).ApplyAsync(new Post("receipt"), Timeout, token))));
        var group = ClientOf(app);
        await group.ApplyAsync(new Post("payment"), Timeout);
        await Assert.ThrowsAsync<RaftRequestException>(() => group.ApplyAsync(new Post("refused"), Timeout));

        isFull.SetResult(group);

        await NextAsync();
        await app.StopAsync();
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Exception_that_is_not_worth_a_retry_parks_its_message()
    {
        var options = new OutboxHandlerOptions { ShouldRetry = static failure => failure is not FormatException };
        await using var app = await StartAsync(string.Empty, raft => raft.AddOutboxHandler<Letter>(
            static (message, _) => throw (message.Attempt < 3 ? new IOException() : new FormatException($"{message.Attempt}")),
            options));

        await ClientOf(app).ApplyAsync(new Post("a"), Timeout);

        await AwaitHealthAsync(app, "(FormatException: 3)");
        await app.StopAsync();
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Handler_is_not_called_once_the_application_is_stopping()
    {
        await using var app = await StartAsync(
            string.Empty, raft => raft.AddOutboxHandler<Letter>((message, _) => Accept(message)));
        app.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();

        await ClientOf(app).ApplyAsync(new Post("a"), Timeout);
        await app.StopAsync();

        Assert.False(_delivered.Reader.TryRead(out _));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Trace_leads_from_a_command_to_its_delivery_and_its_timer()
    {
        var spans = new System.Collections.Concurrent.ConcurrentQueue<Activity>();
        await using var app = await StartAsync(
            string.Empty, raft => raft.AddOutboxHandler<Letter>((message, _) => Accept(message)));
        using var request = new Activity("order") { ActivityTraceFlags = ActivityTraceFlags.Recorded }.Start();
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == RaftTelemetry.ActivitySourceName,
            Sample = (ref options) => (options.Links?.Single().Context ?? options.Parent).TraceId == request.TraceId
                ? ActivitySamplingResult.AllDataAndRecorded
                : ActivitySamplingResult.None,
            ActivityStopped = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);

        await ClientOf(app).ApplyAsync(new Post("a"), Timeout);
        await ClientOf(app).ApplyAsync(new Remind("now", TimeSpan.Zero), Timeout);

        await AwaitAssertAsync(
            () =>
            {
                Assert.Equal(Find("raft.handle", "Post").SpanId, Find("raft.deliver", "Letter").ParentSpanId);
                Assert.Equal(Find("raft.handle", "Remind").SpanId, Find("raft.timer", "Ring").Links.Single().Context.SpanId);
            },
            Timeout);
        await app.StopAsync();

        Activity Find(string name, string type) => Assert.Single(
            spans, span => span.DisplayName == name && span.Tags.First().Value!.EndsWith(type, StringComparison.Ordinal));
    }

    private static RaftClient ClientOf(WebApplication app) => app.Services.GetRequiredService<RaftClient>();

    private async Task<WebApplication> StartAsync(string settings, Action<RaftBuilder> addHandler)
    {
        var builder = WebApplication.CreateBuilder(["--environment=Development", "--urls=http://127.0.0.1:0"]);
        builder.Logging.ClearProviders();
        builder.Services.AddRaft(addHandler).AddRaft(raft =>
        {
            raft.UseTemporaryServer().AddHocon($"raft.outbox {{ {settings} }}");
            raft.AddGroup<Planner>("mail-box");
        });
        builder.Services.AddAkka(
            "app", akka => akka.WithActors((_, registry) => registry.Register<HostedOutboxTests>(TestActor)));
        var app = builder.Build();
        app.MapRaft();
        await app.StartAsync();
        return app;
    }

    private Task Accept(OutboxMessage<Letter> message) => _delivered.Writer.WriteAsync(message).AsTask();

    private Task<OutboxMessage<Letter>> NextAsync() => _delivered.Reader.ReadAsync().AsTask().WaitAsync(Timeout);

    private async Task<string> AwaitHealthAsync(WebApplication app, string? problem, string group = "mail-box")
    {
        var description = string.Empty;
        await AwaitAssertAsync(
            async () =>
            {
                var report = await app.Services.GetRequiredService<HealthCheckService>()
                    .CheckHealthAsync(check => check.Tags.Contains("outbox")
                        && check.Name.Contains(group, StringComparison.Ordinal));
                description = Assert.Single(report.Entries).Value.Description ?? string.Empty;
                Assert.Equal(problem is null ? HealthStatus.Healthy : HealthStatus.Degraded, report.Status);
                Assert.Contains(problem ?? string.Empty, description, StringComparison.Ordinal);
            },
            Timeout);
        return description;
    }

    /// <summary>Keeps its timed command due, although that is applied, until it is stopped.</summary>
    private sealed class Snooze : IStateMachine, ITimedStateMachine
    {
        private bool _isDue;

        public TimedCommand? Next => _isDue ? new(0, new Ring("again")) : null;

        public object? Apply(in Command command) => _isDue = command.Value is Ring ? _isDue : command.Value is "start";

        public object? Query(object query) => _isDue;

        public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(_isDue);

        public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<bool>(isDue => _isDue = isDue);
    }
}
