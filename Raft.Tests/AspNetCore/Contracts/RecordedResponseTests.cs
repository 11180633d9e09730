using System.Text;
using System.Text.RegularExpressions;
using Akka.Actor.Dsl;
using Akka.Configuration;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Raft.AspNetCore.Dashboard;
using Raft.AspNetCore.Endpoints;
using Raft.Hosting;
using Raft.Hosting.Health;
using Raft.Locks;
using Raft.Persistence;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;
using Raft.Tables.Formats;
using Raft.Tests.Commands;
using Raft.Tests.Documentation;
using Raft.Tests.Host.Http;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.AspNetCore.Contracts;

/// <summary>
/// Compares the endpoints' JSON with the files in <c>Responses</c>, which <c>RAFT_APPROVE_API=1</c> rewrites. The fake servers
/// give each field another value, so that swapped fields show.
/// </summary>
public sealed class RecordedResponseTests
{
    private static readonly ServerId N1 = new("n1");
    private static readonly ServerId N2 = new("n2");
    private static readonly ServerId N3 = new("n3");
    private static readonly DateTimeOffset Noon = new(2027, 1, 4, 12, 0, 0, TimeSpan.Zero);

    private static readonly Configuration Members = new(
    [
        new Server(N1, "akka.tcp://raft@n1:1") { Journal = new(17), Metadata = new([new("zone", "a")]) },
        new Server(N2, "akka.tcp://raft@n2:2"),
        new Server(N3, "akka.tcp://raft@n3:3", Suffrage.Nonvoter),
    ]);

    private static readonly ImmutableArray<FollowerStatus> Followers =
    [
        new(N2, ProgressState.Snapshot, 21, 22, TimeSpan.FromMilliseconds(23.45))
        {
            Problem = "behind",
            Transfer = new(24, 25, 50),
            Software = "0.4.0",
            UnsupportedTypeCount = 26,
            Build = new("Shop", "b2", ".NET 9"),
        },
        new(N3, ProgressState.Probe, 0, 1, LastContact: null),
    ];

    private static readonly RaftStatus FullStatus = new(
        "kv", N1, RaftRole.Leader, 3, N2, N1, "akka.tcp://raft@n1:1", 97, 96, 4, 99, 2, 98, Members, 5,
        TimeSpan.FromMilliseconds(12.34), Followers)
    {
        Identity = new(16),
        Journal = new(17),
        Snapshot = new(31, 32, 33),
        Restore = new(34, 35, 36),
        Failure = new(37, 38, "threw"),
        NotServing = "not serving",
        Lagging = "lagging",
        Slow = "slow",
        Shedding = "shedding",
        ReleaseConflict = "conflict",
        SnapshotProblem = "no snapshot",
        IsDiskFull = true,
        DataProgress = [new(DataActivity.IndexBuild, "Notes", 41, 42), new(DataActivity.Check, null, 43, 44)],
        LeaderPriority = 45,
        UnreachablePeers = [N3],
        Software = "0.5.0",
        Build = new("Shop", "b1", ".NET 10"),
        Archive = new() { Lag = TimeSpan.FromSeconds(1.5) },
        Upgrade = new(6, 7, CanRollBack: true) { Waiting = ["n2"] },
        Integrity = new()
        {
            LastCheck = new(51, CheckOutcome.Consistent, [new(N1, ReplicaOutcome.Agrees, Hash: null)]),
            NotChecked = "not checked",
            Problem = "damaged",
            IsIsolated = true,
            Repairs = 52,
        },
    };

    private readonly List<string> _lines = [];

    [Fact]
    public async Task Status_and_probes_are_as_recorded()
    {
        foreach (var status in (RaftStatus[])[HttpApiFixture.Status, FullStatus])
        {
            await using var host = await HttpApiFixture.StartAsync(_ => status);
            await SendAsync(host.Client, "GET /status", "GET /health/live", "GET /health/ready");
        }

        await CompareAsync("status");
    }

    [Fact]
    public async Task Akka_cluster_in_the_status_is_as_recorded()
    {
        var config = ConfigurationFactory.ParseString("""
            akka.actor.provider = cluster
            akka.cluster.roles = [web, raft]
            akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
            """);
        Akka.Cluster.Cluster cluster = null!;
        await using var host = await HttpApiFixture.StartAsync(
            static _ => HttpApiFixture.Status, static settings => settings, config: config, others: system =>
            {
                cluster = Akka.Cluster.Cluster.Get(system);
                return [new("locks", system.DeadLetters, Feed: null)];
            });
        await cluster.JoinAsync(cluster.SelfAddress);
        await Poll.UntilPassedAsync(() =>
        {
            Assert.NotNull(cluster.State.Leader);
            Assert.Equal(Akka.Cluster.MemberStatus.Up, Assert.Single(cluster.State.Members).Status);
            return Task.CompletedTask;
        });

        await SendAsync(host.Client, "GET /status");

        await CompareAsync("akka-cluster", varying: @"(?<=http@127\.0\.0\.1:)\d+");
    }

    [Fact]
    public async Task Administration_and_sessions_are_as_recorded()
    {
        var announced = new MemberStatus(N1)
        {
            Software = "0.5.0",
            HighestEntryKind = 11,
            StateMachineVersion = 12,
            UnsupportedTypeCount = 13,
            UnsupportedTypes = ["Order"],
            NotServing = "not serving",
            PendingPromotionReason = "behind",
        };
        await using var host = await HttpApiFixture.StartAsync(request => request switch
        {
            GetConfiguration => new ConfigurationInfo(8, Members, IsCommitted: false) { Members = [announced, new(N2)] },
            MembershipRequest => new ConfigurationChanged(9, Members),
            TransferLeadership => new LeadershipTransferred(N2, 4),
            TakeSnapshot => new SnapshotTaken(31, 32, 33),
            SkipEntry => new EntrySkipped(7, 2, 10),
            FinishUpgrade => new Applied(1, 1, null),
            RegisterSession => new SessionRegistered(5, TimeSpan.FromMinutes(1), 64),
            KeepSessionAlive => new SessionKeptAlive(5),
            CloseSession => new SessionClosed(5),
            _ => HttpApiFixture.Status,
        });

        await SendAsync(
            host.Client, "GET /members", "DELETE /members/n4", "POST /leader", "POST /snapshots", "POST /entries/7/skip?term=2",
            "POST /upgrade/finish", "POST /sessions", "PUT /sessions/5", "DELETE /sessions/5", "PUT /log?level=error");

        await CompareAsync("administration");
    }

    [Fact]
    public async Task Keys_are_as_recorded()
    {
        await using var host = await HttpApiFixture.StartWithStateMachineAsync();

        await SendAsync(
            host.Client, "PUT /kv/a x", "PUT /kv/a y", "PATCH /kv/a?ttl-ms=900", "POST /kv/n?add=70",
            "POST /kv/m?add=80&ttl-ms=900", """POST /kv [{"op":"put","key":"b","value":"z"}]""", "GET /quota",
            "PUT /quota?size=1MiB", "DELETE /kv/a", "DELETE /kv/a", "DELETE /kv?prefix=none");

        await CompareAsync("keys");
    }

    [Fact]
    public async Task Locks_are_as_recorded()
    {
        var locks = HttpApiFixture.UnreplicatedHandler(new Coordinator(), static () => 0);
        await using var host = await HttpApiFixture.StartAsync(
            static _ => HttpApiFixture.Status, static settings => settings,
            others: system => [new("locks", system.ActorOf(Props.Create(() => new FakeRaft(locks))), Feed: null)]);

        await SendAsync(
            host.Client, "POST /locks/a?owner=ann&value=v&ttl-ms=9000", "POST /locks/b?owner=bob&permits=3",
            "PUT /locks/a?owner=ann&token=1", "POST /counters/c?add=70");
        (await host.Client.PostAsync("/locks/a?owner=cy&wait-ms=1", null)).Dispose();
        await SendAsync(host.Client, "GET /locks/a", "GET /locks?limit=1", "DELETE /locks/a?owner=cy", "GET /locks");

        await CompareAsync("locks");
    }

    [Fact]
    public async Task Dashboard_is_as_recorded()
    {
        var times = new CommandTimes(TimeSpan.FromMilliseconds(1.5), TimeSpan.FromMilliseconds(2.5));
        var sample = new GroupSample(Noon, 61, 62, "n1", times) { EntriesPerSecond = 6.5, Pause = TimeSpan.FromSeconds(3) };
        var full = new GroupHistory(FullStatus, FullStatus, [sample, new(Noon, 0, 0, null, null)], [new(Noon, "elected", true)]);
        var histories = new Queue<GroupHistory>([GroupHistory.Empty, GroupHistory.Empty with { Own = FullStatus }, full]);
        using var directory = new TemporaryDirectory();
        var config = ConfigurationFactory.ParseString($"raft.storage.directory = {HoconText.Quote(directory.Path)}");
        using var system = ActorSystem.Create("dashboard", config.WithFallback(RaftSettings.DefaultConfig()));
        var history = system.ActorOf(actor => actor.ReceiveAny((_, context) => context.Sender.Tell(histories.Dequeue())));
        var process = new HostProcessInfo(["kv", "locks"], static _ => Task.FromResult(true))
        {
            DashboardUrlOf = static (server, _) => server.Id == N1 ? new Uri("http://n1/") : null,
        };
        await using var app = TestApplication.CreateBuilder("Production").Build();
        DashboardEndpoints.Map(app, _ => new(history, new ServerHealth(system, "kv"), process));
        await app.StartAsync();
        using var client = new HttpClient { BaseAddress = new Uri(app.Urls.Single()) };

        await SendAsync(client, "GET /dashboard", "GET /dashboard", "GET /dashboard");

        await CompareAsync("dashboard", varying: """(?<="(now|free|total)":)\d+""");
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Tables_effects_and_entities_are_as_recorded()
    {
        using var directory = new TemporaryDirectory();
        var builder = WebApplication.CreateBuilder(
        [
            "--environment=Development", "--urls=http://127.0.0.1:0", "--Raft:ServerId=n1", "--Raft:Outbox:Paused=true",
            $"--Raft:Servers=n1@127.0.0.1:{HostGroup.FreePorts(1)[0]}", $"--Raft:Storage:Directory={directory["data"]}",
        ]);
        builder.Logging.ClearProviders();
        builder.Services.AddRaft(static raft =>
        {
            raft.AddOutboxHandler<DataCommandTests.Receipt>(static (_, _) => Task.CompletedTask);
            raft.AddGroup<DataCommandTests.Shop>("shop");
            raft.AddPersistence();
        });
        await using var app = builder.Build();
        app.MapRaft();
        await app.StartAsync();
        var runtime = app.Services.GetRequiredService<RaftRuntime>();
        var entities = RaftPersistence.Get(runtime).Group;
        foreach (var name in (string[])["a", "b"])
        {
            await runtime.GetClient("shop").ApplyAsync(new DataCommandTests.Put(1, name), TimeSpan.FromMinutes(1));
            await runtime.GetClient("shop").ApplyAsync(new DataCommandTests.Plan(name, 1), TimeSpan.FromMinutes(1));
            var stored = new EventData(1, Noon.Ticks, 7, "Booked", string.Empty, "{}"u8.ToArray(), ["order"]);
            await entities.ApplyAsync<EventsAppended>(new AppendEvents([new(name, "w", 0, [stored])]));
        }

        await new SnapshotClient(entities).SaveAsync("a", new(1, Noon.Ticks, 7, "Balance", 1), "[]"u8.ToArray());
        using var client = new HttpClient { BaseAddress = new Uri($"{app.Urls.First()}/raft/") };

        await SendAsync(
            client, "GET tables/Notes/history?key=ann,1&limit=1", "GET tables/Notes/history?key=ann,1", "GET timers?limit=1",
            "GET outbox", "POST timers/pause", "GET timers?prefix=none", "POST outbox/resume", "GET entities?limit=1",
            "GET entities/events?limit=1", "GET entities/snapshots?id=a");

        await CompareAsync("data", varying: """(?<="(at|since|dueAt|cursor)":")[^"]+|(?<="(index|offset|timerNumber)":)\d+""");
        await app.StopAsync();
    }

    /// <summary>Sends requests of the form <c>METHOD PATH [BODY]</c>, and notes each with its response.</summary>
    private async Task SendAsync(HttpClient client, params string[] requests)
    {
        foreach (var line in requests)
        {
            var parts = line.Split(' ');
            using var request = new HttpRequestMessage(new HttpMethod(parts[0]), parts[1]);
            request.Content = parts is [_, _, var body] ? new StringContent(body) : null;
            using var response = await client.SendAsync(request);
            var json = DataFormat.Minify(await response.Content.ReadAsByteArrayAsync());
            _lines.AddRange(line, $"  {(int)response.StatusCode} {Encoding.UTF8.GetString(json)}");
        }
    }

    /// <summary>Compares the noted responses with a file, in which an asterisk stands for a value that varies.</summary>
    private async Task CompareAsync(string name, string? varying = null)
    {
        var path = Path.Combine(RepositoryFiles.Root, $"Raft.Tests/AspNetCore/Contracts/Responses/{name}.txt");
        var actual = _lines.ConvertAll(line => varying is null ? line : Regex.Replace(line, varying, "*"));
        if (Environment.GetEnvironmentVariable("RAFT_APPROVE_API") == "1")
        {
            await File.WriteAllLinesAsync(path, actual);
        }

        Assert.Equal(string.Join('\n', await File.ReadAllLinesAsync(path)), string.Join('\n', actual));
    }
}
