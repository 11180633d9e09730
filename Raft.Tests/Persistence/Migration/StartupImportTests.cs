using System.Threading.Channels;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Remote.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Raft.Hosting;
using Raft.Persistence;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;
using static Raft.Tests.Persistence.Migration.SqlJournals;

namespace Raft.Tests.Persistence.Migration;

/// <summary>Tests the procedure in docs/guide/sql-journals.md: a sharded application imports its journals as it starts.</summary>
public sealed class StartupImportTests : IDisposable
{
    private readonly SqlJournals _sql = new();
    private readonly TemporaryDirectory _directory = new();
    private readonly Channel<string> _recovered = Channel.CreateUnbounded<string>();
    private readonly int[] _ports = [.. HostGroup.FreePorts(2)];

    public void Dispose()
    {
        _sql.Dispose();
        _directory.Dispose();
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Remembered_entities_restart_on_Raft_with_their_events()
    {
        using (var old = Build(static _ => { }, akka => akka.AddHocon(
            $$"""
            akka.persistence { journal.plugin = "{{JournalOf(Main)}}", snapshot-store.plugin = "{{SnapshotsOf(Main)}}" }
            akka.cluster.sharding {
              journal-plugin-id = "{{JournalOf(Sharding)}}"
              snapshot-plugin-id = "{{SnapshotsOf(Sharding)}}"
              updating-state-timeout = 80s
            }
            """,
            HoconAddMode.Prepend)))
        {
            await old.StartAsync();
            Assert.Equal((1, 2, 1), (await CountAsync(old, "ann"), await CountAsync(old, "ann"), await CountAsync(old, "bob")));
            Assert.Equal(["ann 0", "bob 0"], await TwoRecoveriesAsync());
            await old.StopAsync();
        }

        var log = new AwaitedLog("Import phase Copying", EntityGroup.WaitTimeout);
        using var host = Build(services => AddRaft(services).AddLogging(logging => logging.AddProvider(log)), Import);
        await host.StartAsync();

        // No message is sent to the entities, so only sharding's imported journal can have started them.
        Assert.Equal(["ann 2", "bob 1"], await TwoRecoveriesAsync());
        _sql.Execute(Main, "DROP TABLE journal");
        Assert.Equal(3, await CountAsync(host, "ann"));
        Assert.Contains("finished 0 of", await log.NextAsync(), StringComparison.Ordinal);
        await host.StopAsync();
    }

    [Fact]
    public async Task Failed_import_stops_the_host_before_later_actors_start()
    {
        var hasStarted = false;
        using var host = Build(services => AddRaft(services), akka =>
        {
            Import(akka);
            akka.WithActors((_, _) => hasStarted = true);
        });

        await Assert.ThrowsAsync<RaftPersistenceException>(() => host.StartAsync());
        Assert.False(hasStarted);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Import_in_Production_fails_before_init_and_succeeds_after_an_init_in_rescue_mode()
    {
        var config = ConfigurationFactory.ParseString("akka { loglevel = OFF, stdout-loglevel = OFF }").WithFallback(_sql.Config);
        using (var old = ActorSystem.Create("old", config))
        {
            await WriteAsync(old, Main, ["ann"], 1, "ann");
        }

        using (var early = BuildWith("Raft:AutoInit", "false", TimeSpan.FromSeconds(5)))
        {
            var failure = await Assert.ThrowsAsync<RaftPersistenceException>(() => early.StartAsync());
            Assert.Contains("raftctl init", failure.Message, StringComparison.Ordinal);
        }

        using (var rescue = BuildWith("Raft:Rescue", "true", EntityGroup.WaitTimeout))
        {
            await rescue.StartAsync();
            await rescue.Services.GetRequiredService<RaftRuntime>().InitializeAsync();
            await rescue.StopAsync();
        }

        using var host = BuildWith("Raft:AutoInit", "false", EntityGroup.WaitTimeout);
        await host.StartAsync();
        Assert.Equal(2, await CountAsync(host, "ann"));
        await host.StopAsync();

        IHost BuildWith(string key, string value, TimeSpan timeout) => Build(
            services => AddRaft(services),
            akka => akka.WithActors(async (system, _) =>
                await JournalImport.RunAsync(system, [ImportSource.Sql(JournalOf(Main), null)], new() { Timeout = timeout })),
            (key, value));
    }

    private static void Import(AkkaConfigurationBuilder akka) =>
        akka.WithActors(static async (system, _) => await JournalImport.RunAsync(system, Sources));

    private static Task<long> CountAsync(IHost host, string entity) =>
        host.Services.GetRequiredService<ActorRegistry>().Get<Counter>().Ask<long>(entity, EntityGroup.WaitTimeout);

    private async Task<IEnumerable<string>> TwoRecoveriesAsync()
    {
        using var deadline = new CancellationTokenSource(EntityGroup.WaitTimeout);
        var reader = _recovered.Reader;
        return new[] { await reader.ReadAsync(deadline.Token), await reader.ReadAsync(deadline.Token) }.Order();
    }

    private IServiceCollection AddRaft(IServiceCollection services) => services.AddRaft(raft => raft
        .AddHocon($$"""
            raft.server-id = a
            raft.servers = [{ id = a, address = "akka.tcp://raft@127.0.0.1:{{_ports[0]}}" }]
            raft.storage.directory = {{HoconText.Quote(_directory.Path)}}
            """)
        .AddPersistence());

    private IHost Build(
        Action<IServiceCollection> addServices, Action<AkkaConfigurationBuilder> beforeSharding,
        (string Key, string Value)? setting = null)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        var (key, value) = setting ?? ("Raft:AutoInit", "true");
        builder.Configuration[key] = value;
        addServices(builder.Services);
        builder.Services.AddAkka("shop", akka =>
        {
            akka.ConfigureLoggers(static loggers => loggers.ClearLoggers().AddLoggerFactory())
                .AddHocon("akka.stdout-loglevel = OFF", HoconAddMode.Prepend)
                .AddHocon(_sql.Config, HoconAddMode.Append)
                .WithRemoting("127.0.0.1", _ports[1])
                .WithClustering(new ClusterOptions { SeedNodes = [$"akka.tcp://shop@127.0.0.1:{_ports[1]}"] });
            beforeSharding(akka);
            akka.WithShardRegion<Counter>(
                "counters",
                name => Props.Create<Counter>(name, _recovered.Writer),
                HashCodeMessageExtractor.Create(4, static message => message as string),
                new ShardOptions
                {
                    StateStoreMode = StateStoreMode.DData,
                    RememberEntities = true,
                    RememberEntitiesStore = RememberEntitiesStore.Eventsourced,
                });
        });
        return builder.Build();
    }

    private sealed class Counter : ReceivePersistentActor
    {
        public Counter(string name, ChannelWriter<string> recovered)
        {
            var count = 0L;
            PersistenceId = name;
            Recover<string>(_ => count++);
            Recover<RecoveryCompleted>(_ => recovered.TryWrite($"{name} {count}"));
            Command<string>(text => Persist(text, _ => Sender.Tell(++count)));
        }

        public override string PersistenceId { get; }
    }
}
