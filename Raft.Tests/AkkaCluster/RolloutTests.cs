using Akka.Cluster.Hosting;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Raft.Hosting;
using Raft.Tests.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.AkkaCluster;

/// <summary>Tests the processes of an Akka.Cluster application whose server is not a member of its group yet.</summary>
public sealed class RolloutTests : IAsyncLifetime, IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private readonly TemporaryDirectory _directory = new();
    private readonly int[] _ports = HostGroup.FreePorts(4);
    private readonly List<IHost> _hosts = [];

    private string BothServers => $"Servers=n0@127.0.0.1:{_ports[0]},n1@127.0.0.1:{_ports[1]}";

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_hosts.Select(static host => ((IAsyncDisposable)host).DisposeAsync().AsTask()));

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Cluster_member_that_knows_no_server_is_refused()
    {
        var refusal = await Assert.ThrowsAsync<RaftConfigurationException>(
            () => StartAsync(0, AddShelf, $"Address=127.0.0.1:{_ports[0]}"));

        Assert.Contains("Raft:Servers", refusal.Message, StringComparison.Ordinal);
        Assert.Contains("list the group's current servers", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task New_member_sends_commands_and_takes_locks_before_it_is_a_server(bool usesDiscovery)
    {
        var list = $"Servers=n0@127.0.0.1:{_ports[0]}";
        string[] discovery = ["Discovery:Enabled=true", "Discovery:JoinAs=None", "Discovery:StableFor=0s"];
        await StartAsync(0, Configure, usesDiscovery ? [.. discovery, "Discovery:BootstrapExpect=1"] : [list]);
        var shelf = _hosts[0].Services.GetRequiredService<RaftRuntime>().GetClient("shelf");
        await shelf.ApplyAsync(new Shelf.Add("tea", 1), Timeout);

        var added = await StartAsync(1, Configure, usesDiscovery ? discovery : [list, $"Address=127.0.0.1:{_ports[1]}"]);
        var runtime = added.Services.GetRequiredService<RaftRuntime>();

        Assert.Equal(3, await runtime.GetClient("shelf").ApplyAsync(new Shelf.Add("tea", 2), TimeSpan.FromSeconds(30)));
        Assert.NotNull(await runtime.Locks.AcquireAsync("job", Timeout));
        Assert.Equal(HealthStatus.Unhealthy, (await CheckReadinessAsync(added)).Status);

        void Configure(RaftBuilder raft)
        {
            raft.AddGroup<Shelf>("shelf").AddLocks();
            if (usesDiscovery)
            {
                raft.UseApplicationActorSystem("app");
            }
        }
    }

    [Fact]
    public async Task Server_is_not_ready_before_its_group_exists()
    {
        var first = await StartAsync(0, AddShelf, BothServers);

        var report = await Poll.ReadUntilAsync(
            () => CheckReadinessAsync(first),
            static report => report.Entries["raft-shelf-ready"].Description?.Contains("bootstrap") == true);

        Assert.Equal(HealthStatus.Unhealthy, report.Status);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task First_rollout_passes_every_readiness_check_only_until_the_group_exists()
    {
        var first = await StartAsync(0, AddEverything, BothServers, "ReadyBeforeBootstrap=true");
        var waiting = await UntilAsync(HealthStatus.Degraded);
        Assert.Equal(5, waiting.Entries.Count(static entry => entry.Value.Description!.Contains("until the deploy has reached")));

        var second = await StartAsync(1, AddEverything, BothServers, "ReadyBeforeBootstrap=true");
        await UntilAsync(HealthStatus.Healthy);

        await second.StopAsync();
        var withoutLeader = await Poll.ReadUntilAsync(
            () => CheckReadinessAsync(first), static report => report.Entries["raft-shelf-ready"].Status != HealthStatus.Healthy);
        Assert.Equal(HealthStatus.Unhealthy, withoutLeader.Entries["raft-shelf-ready"].Status);

        Task<HealthReport> UntilAsync(HealthStatus status) =>
            Poll.ReadUntilAsync(() => CheckReadinessAsync(first), report => report.Status == status);

        static void AddEverything(RaftBuilder raft) => raft.AddGroup<Shelf>("shelf").AddLocks().AddAkkaLease().AddPersistence();
    }

    private static void AddShelf(RaftBuilder raft) => raft.AddGroup<Shelf>("shelf");

    private static Task<HealthReport> CheckReadinessAsync(IHost host) => host.Services.GetRequiredService<HealthCheckService>()
        .CheckHealthAsync(static check => check.Tags.Contains("ready") && check.Tags.Contains("raft"));

    private async Task<IHost> StartAsync(int number, Action<RaftBuilder> configure, params string[] settings)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration["Raft:AutoInit"] = "true";
        builder.Configuration.AddConfiguration(
            RaftConfigurationTests.Of([$"ServerId=n{number}", $"Storage:Directory={_directory.Path}", .. settings]));
        builder.Services
            .AddAkka("app", akka => akka
                .AddHocon("akka.loglevel = OFF", HoconAddMode.Prepend)
                .WithRemoting("127.0.0.1", _ports[2 + number])
                .WithClustering(new ClusterOptions { SeedNodes = [$"akka.tcp://app@127.0.0.1:{_ports[2]}"] }))
            .AddRaft(configure);
        var host = builder.Build();
        _hosts.Add(host);
        await host.StartAsync();
        return host;
    }
}
