using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Persistence;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Raft.Actors.Client;
using Raft.Actors.Settings;
using Raft.Hosting;
using Raft.Persistence;
using Raft.Persistence.Client;
using Raft.Persistence.Hosting;
using Raft.Tests.Documentation;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Persistence.Plugin;

/// <summary>Starting and stopping, settings, health and metrics.</summary>
public sealed class PersistenceHostingTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly string[] _addresses = [.. HostGroup.FreePorts(4).Select(static port => $"akka.tcp://raft@127.0.0.1:{port}")];

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Entities_write_until_the_end_and_are_there_after_a_restart()
    {
        var large = new string('x', 3_000_000);
        using (var first = await StartAsync(akka => akka.WithRaftPersistence(Server(_addresses[0]))))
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

        using var server = await StartAsync(akka => akka.WithRaftPersistence(Server(_addresses[0])));
        using var client = await StartAsync(akka => akka.WithRaftPersistenceClient(_addresses[..1], "127.0.0.1"));

        Assert.Equal([large, "last words"], await ApplicationOf(client).RecoverAsync("ann"));
        using var patience = new CancellationTokenSource(EntityGroup.Patience);
        while ((await ReadinessAsync(server)).Status != HealthStatus.Healthy)
        {
            await Task.Delay(100, patience.Token);
        }

        await client.StopAsync();
        await server.StopAsync();
    }

    [Fact]
    public async Task A_group_without_a_leader_fails_its_own_entities_and_nothing_else()
    {
        using var host = await StartAsync(
            akka => akka
                .AddHocon("akka.persistence.raft { write-timeout = 2s, read-timeout = 2s }", HoconAddMode.Prepend)
                .AddHocon("akka.actor.provider = remote", HoconAddMode.Prepend)
                .WithRaft("beside", static () => new RecordingStateMachine([]), Server(_addresses[2]))
                .WithRaftPersistence(Server(_addresses[..2]), isDefaultPlugin: false),
            services => services.AddRaftClient("beside").AddRaftServer(
                Server(_addresses[3]).ToConfig("default"), static () => new RecordingStateMachine([])));
        var application = ApplicationOf(host);
        var (writer, reader) = (new Letters(application), new Letters(application));
        var journal = application.Plugins.JournalFor(RaftPersistence.JournalPlugin);

        journal.Tell(new WriteMessages([new AtomicWrite(new Persistent("a", 1, "ann"))], writer.Actor, 1));
        journal.Tell(new ReplayMessages(1, 9, 9, "bob", reader.Actor));
        var ofJournal = journal.Ask<JournalHealthCheckResponse>(new CheckJournalHealth(default), EntityGroup.Patience);
        var ofStore = application.Plugins.SnapshotStoreFor(RaftPersistence.SnapshotPlugin)
            .Ask<SnapshotStoreHealthCheckResponse>(new CheckSnapshotStoreHealth(default), EntityGroup.Patience);
        var readiness = ReadinessAsync(host);

        await (await application.StartAsync("in Akka's default journal", Recovery.None)).WriteAsync("a");
        await host.Services.GetRequiredService<RaftClient>().ApplyAsync(new byte[1], EntityGroup.Patience);
        await host.Services.GetRequiredKeyedService<RaftClient>("beside").ApplyAsync(new byte[1], EntityGroup.Patience);
        Assert.False(Assert.IsType<RaftPersistenceException>((await writer.NextAsync<WriteMessagesFailed>()).Cause).IsConflict);
        Assert.Contains("Group 'entities'", (await reader.NextAsync<ReplayMessagesFailure>()).Cause.Message);
        Assert.Equal(PersistenceHealthStatus.Unhealthy, (await ofJournal).Result.Status);
        Assert.Equal(PersistenceHealthStatus.Unhealthy, (await ofStore).Result.Status);
        Assert.Equal(
            ["raft-entities-ready Unhealthy", "raft-persistence Unhealthy"],
            (await readiness).Entries.Select(static entry => $"{entry.Key} {entry.Value.Status}").Order());
        await host.StopAsync();
    }

    [Fact]
    public async Task The_metrics_are_those_of_the_docs()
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
        using var host = await StartAsync(akka => akka
            .AddHocon("akka.persistence.raft.system.raft.group = measured", HoconAddMode.Prepend)
            .WithRaftPersistence(Server(_addresses[0])));

        var (one, twin) = (await ApplicationOf(host).StartAsync("ann"), await ApplicationOf(host).StartAsync("ann"));
        await one.WriteAsync("a", "b");
        await one.RejectedAsync(new byte[1 << 20]);
        await twin.FailedAsync("c");
        await one.DoAsync<LoadSnapshotFailed>(static actor => actor.LoadSnapshot("", SnapshotSelectionCriteria.Latest, 9));
        await host.StopAsync();

        Assert.Equal(
            ["raft.persistence.events 2 stored", "raft.persistence.events 1 rejected", "raft.persistence.events 1 conflict"],
            measured.Where(static line => line.Contains(".events")));
        Assert.Equal(
            RepositoryFiles.Lines("docs/metrics.md").Where(static line => line.Contains("| `raft.persistence."))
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

    [Theory]
    [InlineData("", "system.raft.server-id = '': set either")]
    [InlineData("lanes = 0", "raft.lanes = '0'")]
    [InlineData("lanes = many", "raft.lanes = 'many'")]
    [InlineData("lane = 2", "the nearest is akka.persistence.raft.lanes")]
    [InlineData("write-timeout = 1s", "resend-after = '1000 ms'")]
    [InlineData("page-bytes = 1MiB", "page-bytes = '1048576'")]
    [InlineData("contacts = [nowhere]", "contacts = 'nowhere'")]
    [InlineData("contacts = [\"akka.tcp://raft@a:1\"]", "tcp.hostname = ''")]
    [InlineData("system.raft { server-id = a, heartbeat-timeout = 0s }", "(below akka.persistence.raft.system)")]
    public void A_wrong_setting_stops_the_start(string setting, string expected) => Assert.Contains(
        expected,
        Assert.Throws<RaftConfigurationException>(
            () => EntitySystem.Start(ConfigurationFactory.ParseString($"akka.persistence.raft {{\n{setting}\n}}"))).Message);

    private static Application ApplicationOf(IHost host) => new(host.Services.GetRequiredService<ActorSystem>());

    private static Task<HealthReport> ReadinessAsync(IHost host) =>
        host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(static check => check.Tags.Contains("ready"));

    private static async Task<IHost> StartAsync(Action<AkkaConfigurationBuilder> akka, Action<IServiceCollection>? more = null)
    {
        const string Settings = """
            akka { loglevel = OFF, stdout-loglevel = OFF, coordinated-shutdown.default-phase-timeout = 90s }
            akka.persistence.snapshot-store.plugin = "akka.persistence.snapshot-store.inmem"
            """;
        var builder = new HostApplicationBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddAkka("raft", system => akka(system.AddHocon(Settings, HoconAddMode.Prepend))).AddHealthChecks();
        more?.Invoke(builder.Services);
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }

    private RaftOptions Server(params string[] addresses) => new()
    {
        ServerId = "0",
        Servers = addresses.Index().ToDictionary(static server => $"{server.Index}", static server => server.Item),
        Directory = _directory.Path,
    };
}
