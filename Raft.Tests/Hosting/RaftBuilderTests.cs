using Akka.Coordination;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Raft.Collections;
using Raft.Hosting;
using Raft.Locks;
using Raft.Persistence;
using Raft.Tests.Infrastructure;
using Raft.Tests.Persistence;
using Raft.Tests.Processes;
using Counter = Raft.Tests.Hosting.BinaryCounter;

namespace Raft.Tests.Hosting;

/// <summary>Tests the builder's features in combination, its local servers, and the combinations that it rejects.</summary>
public sealed class RaftBuilderTests : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);
    private static readonly byte[] One = BitConverter.GetBytes(1);

    private static readonly Dictionary<string, Action<RaftBuilder>> InvalidCombinations = new()
    {
        ["has nothing to run"] = static _ => { },
        ["AddPersistence does not combine with UseApplicationActorSystem"] =
            static raft => raft.UseApplicationActorSystem("app").AddPersistence(),
        ["remove UseApplicationActorSystem in tests"] =
            static raft => raft.UseApplicationActorSystem("app").UseTemporaryServer().AddLocks(),
        ["its actor system is named 'app'"] = static raft => raft.UseApplicationActorSystem("other").AddLocks(),
        ["call AddLocks too"] = static raft => raft.AddDictionary<int, int>("d").AddAkkaLease(),
        ["the group may need"] =
            static raft => raft.AddLocks().AddAkkaLease(new() { OperationTimeout = TimeSpan.FromSeconds(1) }),
        ["does not combine with ClusterRole"] =
            static raft => raft.AddPersistence().ConfigureClients(static client => client with { ClusterRole = "raft" }),
        ["all groups share one port"] = static raft => raft.AddLocks().AddGroup("other", static () => new Counter())
            .AddHocon("""raft.groups.other.servers = [{ id = n1, address = "akka.tcp://raft@127.0.0.1:1" }]"""),
        ["the process has no such group, only locks"] = static raft => raft.AddLocks().AddHocon("raft.groups.lock {}"),
    };

    private readonly TemporaryDirectory _directory = new();

    public static TheoryData<string> Refusals => [.. InvalidCombinations.Keys];

    public void Dispose() => _directory.Dispose();

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task All_features_share_one_local_server_in_development_and_keep_their_data()
    {
        foreach (var start in new long[] { 1, 2 })
        {
            using var host = Build(AddEverything, Environments.Development, $"Storage:Directory={_directory.Path}");
            await host.StartAsync();
            var services = host.Services;
            var application = new Application(services.GetRequiredService<ActorSystem>());
            var prices = services.GetRequiredService<IReplicatedDictionary<string, long>>();
            var actor = services.GetRequiredService<IRequiredActor<Counter>>().ActorRef;

            Assert.Equal(start, (await actor.Ask<Applied>(new Apply(One), Timeout)).Result);
            Assert.Equal(start, await services.GetRequiredService<CoordinationClient>().AddAsync("counter", 1));
            Assert.Equal(start - 1, (await prices.GetAsync("tea"))?.Value ?? 0);
            await prices.SetAsync("tea", start);
            await (await application.StartAsync("ann")).WriteAsync("event");
            Assert.Equal(start, (await application.RecoverAsync("ann")).Length);

            var lease = LeaseOf(host);
            Assert.True(await lease.Acquire());
            Assert.Null(await services.GetRequiredService<CoordinationClient>().AcquireAsync("lease"));
            await lease.Release();
            Assert.Single(services.GetRequiredService<RaftRuntime>().Servers.DistinctBy(static server => server.System));
            await host.StopAsync();
        }
    }

    [Theory]
    [InlineData("Production", "Watch:MaxBytes=9", "Raft:ServerId = '': no server is configured; set it and Raft:Servers.")]
    [InlineData("Development", "Servers:n1=127.0.0.1:1", "Raft:ServerId = ''")]
    [InlineData("Development", "ServerId=n1", "Raft:Servers has no address")]
    public async Task Incomplete_settings_never_fall_back_to_a_local_server(string environment, string setting, string expected)
    {
        var refusal = await Assert.ThrowsAsync<RaftConfigurationException>(async () =>
        {
            using var host = Build(static raft => raft.AddLocks(), environment, setting);
            await host.StartAsync();
        });

        Assert.StartsWith(expected, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Temporary_server_overrides_the_real_deployment_and_leaves_no_files()
    {
        using var host = Build(
            static raft => raft.AddLocks().UseTemporaryServer(),
            Environments.Production,
            "ServerId=n1", "Servers=n1@10.0.0.1:4053,n2@10.0.0.2:4053", "Tls:Certificate=/no/such.pfx",
            $"Groups:locks:Storage:Directory={_directory["real"]}");
        await host.StartAsync();
        var runtime = host.Services.GetRequiredService<RaftRuntime>();

        Assert.Equal(1, await runtime.Locks.AddAsync("counter", 1));
        Assert.InRange(runtime.Servers[0].Settings.HeartbeatTimeout.TotalMilliseconds, 10, 200);
        Assert.True(Directory.Exists(runtime.Settings.Local!.TemporaryDirectory));
        await host.StopAsync();

        Assert.False(Directory.Exists(runtime.Settings.Local.TemporaryDirectory));
        Assert.False(Directory.Exists(_directory["real"]));
    }

    [Theory]
    [MemberData(nameof(Refusals))]
    public async Task Unsupported_feature_combination_fails_startup(string expected)
    {
        var refusal = await Assert.ThrowsAsync<RaftConfigurationException>(async () =>
        {
            using var host = Build(
                InvalidCombinations[expected], Environments.Production,
                "ServerId=n1", $"Servers:n1=127.0.0.1:{HostGroup.FreePorts(1)[0]}", $"Storage:Directory={_directory.Path}");
            await host.StartAsync();
        });

        Assert.Contains(expected, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Conflicting_group_or_dictionary_is_rejected_when_it_is_added()
    {
        var raft = new RaftBuilder(services: null).AddGroup("stock", static () => new Counter()).AddDictionary<int, int>("d");

        Assert.Contains("AddGroup has already added", Assert.Throws<ArgumentException>(() => raft.AddLocks("Stock")).Message);
        Assert.Throws<ArgumentException>(() => raft.AddDictionary<int, int>("e", "stock"));
        Assert.Throws<ArgumentException>(() => raft.AddDictionary<int, int>("d", "another"));
    }

    [Fact]
    public async Task Dictionary_is_injected_without_a_key_only_if_its_types_are_unique()
    {
        using var host = Build(static raft => raft.UseTemporaryServer()
            .AddDictionary<int, string>("d").AddDictionary<int, int>("a").AddDictionary<int, int>("b"));
        await host.StartAsync();

        await host.Services.GetRequiredKeyedService<IReplicatedDictionary<int, string>>("d").SetAsync(1, "one");

        Assert.Equal("one", (await host.Services.GetRequiredService<IReplicatedDictionary<int, string>>().GetAsync(1))!.Value);
        Assert.Contains(
            "a, b", Assert.Throws<InvalidOperationException>(host.Services.GetService<IReplicatedDictionary<int, int>>).Message);
        await host.StopAsync();
    }

    /// <summary>
    /// Without the Raft builder's settings, the application's actor system would acknowledge persistent events but keep them
    /// only in memory.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Actor_system_that_is_resolved_before_the_start_is_configured_or_refused(bool isAkkaFirst)
    {
        var builder = new HostApplicationBuilder();
        builder.Logging.ClearProviders();
        _ = isAkkaFirst ? AddRaft(AddAkka(builder.Services)) : AddAkka(AddRaft(builder.Services));
        using var host = builder.Build();
        var system = host.Services.GetRequiredService<ActorSystem>();

        var refusal = await Record.ExceptionAsync(() => host.StartAsync());

        var journal = system.Settings.Config.GetString("akka.persistence.journal.plugin");
        Assert.Equal(isAkkaFirst, journal is RaftPersistence.JournalPlugin);
        Assert.Equal(isAkkaFirst ? null : typeof(RaftConfigurationException), refusal?.GetType());

        static IServiceCollection AddRaft(IServiceCollection services) =>
            services.AddRaft(static raft => raft.UseTemporaryServer().AddPersistence());
    }

    [Theory]
    [InlineData("raft.server-id = n1", "Pass it to the Raft builder's AddHocon")]
    [InlineData("raft.storage.directory = elsewhere", "sets raft.storage.directory")]
    public async Task Raft_configured_in_two_places_fails_startup(string hocon, string expected)
    {
        var builder = new HostApplicationBuilder();
        builder.Services.AddRaft(static raft => raft.UseTemporaryServer().AddLocks());
        builder.Services.AddAkka("app", akka => akka.AddHocon(hocon, HoconAddMode.Prepend));
        using var host = builder.Build();

        Assert.Contains(expected, (await Assert.ThrowsAsync<RaftConfigurationException>(() => host.StartAsync())).Message);
    }

    [Fact]
    public async Task Second_service_provider_fails_startup()
    {
        var builder = new HostApplicationBuilder();
        builder.Services.AddRaft(static raft => raft.UseTemporaryServer().AddLocks()).AddAkka("app", static _ => { });
        await using var early = builder.Services.BuildServiceProvider();
        early.GetRequiredService<HostedRuntime>().ConfigureHostedActorSystem();
        using var host = builder.Build();

        var refusal = await Assert.ThrowsAsync<RaftConfigurationException>(() => host.StartAsync());

        Assert.Contains("The host starts Raft twice", refusal.Message);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Locks_are_released_after_the_application_actors_unless_the_shutdown_timed_out(bool hasTimedOut)
    {
        var settings = new CoordinationSettings { TimeToLive = TimeSpan.FromMinutes(5) };
        using (var host = Start())
        {
            var held = await host.Services.GetRequiredService<CoordinationClient>().AcquireAsync("file", Timeout);
            var wasHeldToTheEnd = false;
            host.Services.GetRequiredService<ActorSystem>().RegisterOnTermination(() => wasHeldToTheEnd = held!.IsHeld);
            await host.Services.GetRequiredService<HostedRuntime>().StoppedAsync(new CancellationToken(hasTimedOut));
            Assert.True(wasHeldToTheEnd);
        }

        using var next = Start();
        Assert.Equal(hasTimedOut, await next.Services.GetRequiredService<CoordinationClient>().AcquireAsync("file") is null);

        IHost Start()
        {
            var host = Build(
                raft => raft.AddLocks(settings: settings), Environments.Development, $"Storage:Directory={_directory.Path}");
            host.Start();
            return host;
        }
    }

    /// <summary>
    /// Regression test: two actor systems without remoting both have the address akka://app, so each mistook the other for
    /// its own previous incarnation.
    /// </summary>
    [Fact]
    public async Task Akka_lease_has_one_holder_among_actor_systems_without_remoting()
    {
        string[] shared = [$"Servers:n1=127.0.0.1:{HostGroup.FreePorts(1)[0]}", $"Storage:Directory={_directory.Path}"];
        using var server = Build(AddLease, Environments.Production, [.. shared, "ServerId=n1"]);
        using var client = Build(AddLease, Environments.Production, [.. shared, "ClientOnly=true", "Address=127.0.0.1:0"]);
        await server.StartAsync();
        await client.StartAsync();

        Assert.True(await LeaseOf(server).Acquire());
        Assert.False(await LeaseOf(client).Acquire());

        static void AddLease(RaftBuilder raft) => raft.AddLocks().AddAkkaLease();
    }

    [Fact]
    public async Task Akka_lease_without_locks_is_refused_when_it_is_created()
    {
        using var host = Build(static raft => raft.UseTemporaryServer().AddGroup("stock", static () => new Counter()));
        await host.StartAsync();
        host.Services.GetRequiredService<ActorSystem>().Settings.InjectTopLevelFallback(
            $$"""akka.coordination.lease.raft { lease-class = "{{typeof(RaftLease).AssemblyQualifiedName}}" }""");

        Assert.Contains("contacts = []", Assert.ThrowsAny<Exception>(() => LeaseOf(host)).GetBaseException().Message);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Client_is_not_ready_while_its_group_is_unreachable()
    {
        using var host = Build(
            static raft => raft.AddLocks(), Environments.Production,
            "Servers=n1@127.0.0.1:1", "ClientOnly=on", "Address=127.0.0.1:0");
        await host.StartAsync();

        var report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();

        Assert.Equal(
            ["raft-locks-ready"],
            report.Entries.Where(static entry => entry.Value.Status != HealthStatus.Healthy).Select(static entry => entry.Key));
    }

    /// <summary>
    /// A host that failed to start is disposed without being stopped, and its services may still be running under a lock.
    /// </summary>
    [Fact]
    public async Task Locks_expire_if_the_host_is_disposed_without_a_stop()
    {
        var settings = new CoordinationSettings { TimeToLive = TimeSpan.FromMinutes(5) };
        foreach (var isFree in new[] { true, false })
        {
            using var host = Build(
                raft => raft.AddLocks(settings: settings), Environments.Development, $"Storage:Directory={_directory.Path}");
            await host.StartAsync();

            Assert.Equal(isFree, await host.Services.GetRequiredService<CoordinationClient>().AcquireAsync("file") is not null);
        }
    }

    private static Lease LeaseOf(IHost host) => LeaseProvider.Get(host.Services.GetRequiredService<ActorSystem>())
        .GetLease("lease", "akka.coordination.lease.raft", "owner");

    private static void AddEverything(RaftBuilder raft) => raft
        .AddGroup("stock", static () => new Counter())
        .AddDictionary<string, long>("prices")
        .AddLocks()
        .AddAkkaLease()
        .AddPersistence();

    private static IServiceCollection AddAkka(IServiceCollection services) => services.AddAkka(
        "app", static akka => akka.AddHocon("akka { loglevel = OFF, stdout-loglevel = OFF }", HoconAddMode.Prepend));

    private static IHost Build(Action<RaftBuilder> configure, string environment = "Production", params string[] settings)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new()
        {
            EnvironmentName = environment,
            Args = ["Raft:AutoInit=true", .. settings.Select(static setting => $"Raft:{setting}")],
        });
        AddAkka(builder.Services.AddRaft(configure));
        return builder.Build();
    }
}
