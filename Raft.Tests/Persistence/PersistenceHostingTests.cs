using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Query;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Raft.Hosting;
using Raft.Persistence;
using Raft.Tests.Documentation;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Persistence;

/// <summary>Tests the hosting of the persistence plugin: startup, shutdown, settings, health checks and metrics.</summary>
public sealed class PersistenceHostingTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly string[] _addresses = [.. HostGroup.FreePorts(4).Select(static port => $"akka.tcp://raft@127.0.0.1:{port}")];

    public void Dispose() => _directory.Dispose();

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Events_written_during_graceful_shutdown_are_recovered_after_a_restart()
    {
        var large = new string('x', 3_000_000);
        using (var first = await StartAsync(raft => raft.AddHocon(Server(_addresses[0])).AddPersistence()))
        {
            var entity = await ApplicationOf(first).StartAsync("ann");
            await entity.SaveAsync(large);
            CoordinatedShutdown.Get(ApplicationOf(first).System).AddTask("before-actor-system-terminate", "write", async () =>
            {
                await entity.WriteAsync("last words");
                return Akka.Done.Instance;
            });
            await first.StopAsync();
        }

        using var server = await StartAsync(raft => raft.AddHocon(Server(_addresses[0])).AddPersistence());
        using var client = await StartAsync(
            raft => raft
                .AddHocon(Server(_addresses[0]))
                .AddHocon("raft.client-only = on, akka.remote.dot-netty.tcp.hostname = 127.0.0.1")
                .AddPersistence());

        Assert.Equal([large, "last words"], await ApplicationOf(client).RecoverAsync("ann"));
        using var deadline = new CancellationTokenSource(EntityGroup.WaitTimeout);
        while ((await ReadinessAsync(server)).Status != HealthStatus.Healthy)
        {
            await Task.Delay(100, deadline.Token);
        }

        await client.StopAsync();
        await server.StopAsync();
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Leaderless_entity_group_fails_its_entities_but_not_other_groups_or_journals()
    {
        using var host = await StartAsync(raft => raft
            .AddHocon(Server(_addresses[0]))
            .AddHocon($$"""
                raft.persistence { write-timeout = 2s, read-timeout = 2s }
                raft.groups.entities.servers = [{{Servers(_addresses[..2])}}]
                """)
            .AddGroup("beside", static () => new RecordingStateMachine([]))
            .AddPersistence(isDefaultPlugin: false));
        var application = ApplicationOf(host);
        var (writer, reader) = (new MessageInbox(application), new MessageInbox(application));
        var journal = application.Plugins.JournalFor(RaftPersistence.JournalPlugin);

        journal.Tell(new WriteMessages([new AtomicWrite(new Persistent("a", 1, "ann"))], writer.Actor, 1));
        journal.Tell(new ReplayMessages(1, 9, 9, "bob", reader.Actor));
        var journalHealth = journal.Ask<JournalHealthCheckResponse>(new CheckJournalHealth(default), EntityGroup.WaitTimeout);
        var snapshotStoreHealth = application.Plugins.SnapshotStoreFor(RaftPersistence.SnapshotPlugin)
            .Ask<SnapshotStoreHealthCheckResponse>(new CheckSnapshotStoreHealth(default), EntityGroup.WaitTimeout);
        var readiness = ReadinessAsync(host);
        var akkaProbe = host.Services.GetRequiredService<HealthCheckService>()
            .CheckHealthAsync(static check => check.Tags.Contains("persistence") && check.Tags.Contains("journal"));

        await (await application.StartAsync("in Akka's default journal", Recovery.None)).WriteAsync("a");
        await host.Services.GetRequiredService<RaftClient>().ApplyAsync(new byte[1], EntityGroup.WaitTimeout);
        Assert.False(Assert.IsType<RaftPersistenceException>((await writer.NextAsync<WriteMessagesFailed>()).Cause).IsConflict);
        Assert.Contains("group 'entities'", (await reader.NextAsync<ReplayMessagesFailure>()).Cause.Message);
        Assert.Equal(PersistenceHealthStatus.Unhealthy, (await journalHealth).Result.Status);
        Assert.Equal(PersistenceHealthStatus.Unhealthy, (await snapshotStoreHealth).Result.Status);
        Assert.Equal(
            ["raft-entities-ready Unhealthy", "raft-persistence Unhealthy"],
            (await readiness).Entries.Where(static entry => entry.Key != "raft-beside-ready")
                .Select(static entry => $"{entry.Key} {entry.Value.Status}").Order());
        Assert.Equal(HealthStatus.Unhealthy, (await akkaProbe).Status);
        await host.StopAsync();
    }

    [Fact]
    public async Task Event_or_snapshot_that_would_be_recovered_with_other_values_is_rejected_in_production()
    {
        using var host = await StartAsync(raft => raft.AddHocon(Server(_addresses[0])).AddPersistence());
        var entity = await ApplicationOf(host).StartAsync("ann");
        var deactivated = new UserChanged { IsActive = false };
        await entity.WriteAsync([.. Enumerable.Repeat(new UserChanged { Manager = entity.Actor, Roles = ["admin"] }, 150)]);

        var unsaved = await entity.RunAsync<SaveSnapshotFailure>(actor => actor.SaveSnapshot(deactivated));
        var rejected = await entity.ExpectRejectedWriteAsync(deactivated);

        Assert.Contains("UserChanged.IsActive' is read back with another value", rejected.Cause.Message);
        Assert.Contains("UserChanged.IsActive' is read back with another value", unsaved.Cause.Message);
        await host.StopAsync();
    }

    [Fact]
    public async Task Emitted_metrics_match_the_documentation()
    {
        var measured = new ConcurrentQueue<string>();
        using var listener = new MeterListener();
        listener.InstrumentPublished = static (instrument, listener) =>
        {
            if (instrument.Meter.Name == RaftPersistence.MeterName)
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>(Record);
        listener.SetMeasurementEventCallback<double>(Record);
        listener.Start();
        using var host = await StartAsync(static raft => raft.UseTemporaryServer().AddPersistence(group: "measured"));

        var (entity, duplicate) = (await ApplicationOf(host).StartAsync("ann"), await ApplicationOf(host).StartAsync("ann"));
        await entity.WriteAsync("a", "b");
        await entity.RunAsync<SaveSnapshotFailure>(static actor => actor.SaveSnapshot(new UserChanged { IsActive = false }));
        await entity.ExpectRejectedWriteAsync(new byte[1 << 20]);
        await duplicate.ExpectFailedWriteAsync("c");
        await entity.RunAsync<LoadSnapshotFailed>(static actor => actor.LoadSnapshot("", SnapshotSelectionCriteria.Latest, 9));
        await host.StopAsync();

        Assert.Equal(
            ["raft.persistence.events 2 stored", "raft.persistence.events 1 rejected", "raft.persistence.events 1 conflict"],
            measured.Where(static line => line.Contains(".events")));
        Assert.Equal(
            RepositoryFiles.Lines("docs/reference/metrics.md").Where(static line => line.Contains("| `raft.persistence."))
                .Select(static line => line.Split('`')[1]).Order(),
            measured.Select(static line => line.Split(' ')[0]).Distinct().Order());

        void Record<T>(Instrument instrument, T value, ReadOnlySpan<KeyValuePair<string, object?>> tags, object? state)
        {
            if (tags is [{ Value: "measured" }, ..])
            {
                measured.Enqueue($"{instrument.Name} {value} {tags[^1].Value}");
            }
        }
    }

    [Fact]
    public async Task Journal_builder_adds_adapters_and_health_checks_to_the_Raft_journal()
    {
        using var host = await StartAsync(static raft => raft.UseTemporaryServer().AddPersistence(
            static journal => journal.AddEventAdapter<WordsAdapter>("words", [typeof(Words)]).WithHealthCheck(name: "own")));
        var application = ApplicationOf(host);

        await (await application.StartAsync("ann")).WriteAsync(new Words("red green"));

        var tagged = await application.ToListAsync(application.Queries.CurrentEventsByTag("red", Offset.NoOffset()));
        Assert.Equal(["word red", "word green"], tagged.Select(static envelope => envelope.Event));
        var report = await host.Services.GetRequiredService<HealthCheckService>()
            .CheckHealthAsync(static one => one.Name == "own");
        Assert.Equal(HealthStatus.Healthy, Assert.Single(report.Entries).Value.Status);
        await host.StopAsync();
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Entities_survive_a_move_of_all_servers_to_another_port()
    {
        foreach (var (addresses, expected) in new[] { (_addresses[..2], 1), (_addresses[2..], 2) })
        {
            var servers = Enumerable.Range(0, 2)
                .Select(id => EntityProcess.Start($"{Server(addresses)}\nraft.server-id = {id}\nakka.loglevel = OFF"))
                .ToList();
            await using (var application = new Application(servers[0]))
            {
                await (await application.StartAsync("ann")).WriteAsync("written");
                Assert.Equal(expected, (await application.RecoverAsync("ann")).Length);
            }

            await Task.WhenAll(servers.Select(static server => server.DisposeAsync().AsTask()));
        }
    }

    [Theory]
    [InlineData("raft.persistence.max-batches-in-flight = 2", "max-batches-in-flight is not a known setting")]
    [InlineData("raft.persistence.read-timeout = soon", "raft.persistence.read-timeout = 'soon'")]
    [InlineData("raft.persistence.read-timout = 9s", "the closest match is raft.persistence.read-timeout")]
    [InlineData("raft.persistence.write-timeout = 1s", "resend-after = '1000 ms'")]
    [InlineData("raft.persistence.page-bytes = 1MiB", "page-bytes = '1048576'")]
    [InlineData("raft.admission.max-command-bytes = 32KiB", "entities need at least 64KiB")]
    [InlineData("raft.client-only = on", "tcp.hostname and .port: not set")]
    public void Invalid_setting_fails_startup(string setting, string expected) => Assert.Contains(
        expected,
        Assert.Throws<RaftConfigurationException>(() => EntityProcess.Start($"{Server(_addresses[0])}\n{setting}")).Message);

    private static Application ApplicationOf(IHost host) => new(host.Services.GetRequiredService<ActorSystem>());

    private static Task<HealthReport> ReadinessAsync(IHost host) =>
        host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(static check => check.Tags.Contains("ready"));

    private static async Task<IHost> StartAsync(Action<RaftBuilder> raft, string hocon = "")
    {
        const string Settings = """
            akka { loglevel = OFF, stdout-loglevel = OFF, coordinated-shutdown.default-phase-timeout = 90s }
            akka.persistence.snapshot-store.plugin = "akka.persistence.snapshot-store.inmem"
            """;
        var builder = new HostApplicationBuilder();
        builder.Logging.ClearProviders();
        builder.Configuration["Raft:AutoInit"] = "true";
        builder.Services.AddRaft(raft);
        builder.Services.AddHealthChecks();
        builder.Services.AddAkka("application", akka => akka.AddHocon($"{Settings}\n{hocon}", HoconAddMode.Prepend));
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }

    private static string Servers(string[] addresses) =>
        string.Join(", ", addresses.Select(static (address, id) => $"{{ id = {id}, address = \"{address}\" }}"));

    private string Server(params string[] addresses) =>
        $"raft {{ server-id = 0, servers = [{Servers(addresses)}], storage.directory = {HoconText.Quote(_directory.Path)} }}";

    public sealed record UserChanged
    {
        public bool IsActive { get; init; } = true;

        public IActorRef? Manager { get; init; }

        public ImmutableHashSet<string> Roles { get; init; } = [];
    }
}
