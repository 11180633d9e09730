using System.Diagnostics.Metrics;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpenTelemetry;
using OpenTelemetry.Metrics;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Transport.Tls;
using Raft.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Hosting;

/// <summary>Tests groups in an application that has no actor system of its own.</summary>
public sealed class AddRaftGroupTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task Client_sends_subtypes_of_a_registered_type_to_each_group_over_TLS()
    {
        using var directory = new TemporaryDirectory();
        using var authority = new Certificates("authority");
        var port = HostGroup.FreePorts(1)[0];
        string[] shared =
        [
            $"Servers:n1=127.0.0.1:{port}", $"Tls:Password={Certificates.Password}",
            $"Tls:Authority={authority.WriteAuthority(directory["authority.pem"])}",
        ];
        using var server = Build([.. shared, Certificate("server"), "ServerId=n1", $"Storage:Directory={directory.Path}"]);
        using var client = Build([.. shared, Certificate("client"), "ClientOnly=true", "Address=127.0.0.1:0", "Group=south"]);
        await server.StartAsync();
        await client.StartAsync();

        var north = client.Services.GetRequiredKeyedService<RaftClient>("north");
        var unnamed = client.Services.GetRequiredService<RaftClient>();
        Assert.Equal("north: Hello { To = you }", (await north.ApplyAsync(new Hello("you"), Timeout)).Result);
        Assert.Equal("south: Hello { To = me }", (await unnamed.ApplyAsync(new Hello("me"), Timeout)).Result);
        Assert.True((await Assert.ThrowsAsync<RaftRequestException>(() => north.ApplyAsync(new Unlisted(1)))).IsPermanent);
        Assert.Throws<InvalidOperationException>(server.Services.GetRequiredService<RaftClient>);
        foreach (var host in new[] { client, server })
        {
            var health = await host.Services.GetRequiredService<HealthCheckService>()
                .CheckHealthAsync(static check => check.Tags.Contains("live"));
            Assert.Equal(["raft-north-live", "raft-south-live"], health.Entries.Keys);
            Assert.Equal(HealthStatus.Healthy, health.Status);
            await host.StopAsync();
        }

        string Certificate(string kind) => "Tls:Certificate=" + authority.WriteServer(
            directory[$"{kind}.pfx"], CertificateFault.None, $"raft://north/{kind}/n1", $"raft://south/{kind}/n1");
    }

    /// <summary>In a turn, an endpoint that serializes a backlog of large messages would hold up the heartbeats.</summary>
    [Fact]
    public async Task Endpoints_of_Akka_Remote_do_not_run_in_turns()
    {
        await using var runtime = RaftRuntime.Start(static raft => raft.UseTemporaryServer().AddLocks());
        var system = runtime.ActorSystem;
        var dispatcher = system.Dispatchers.Lookup(system.Settings.Config.GetString("akka.remote.use-dispatcher"));
        var turn = new TaskCompletionSource<Turn?>(TaskCreationOptions.RunContinuationsAsynchronously);

        dispatcher.Schedule(() => turn.SetResult(Turn.Current));

        Assert.Null(await turn.Task);
    }

    [Fact]
    public void Certificate_expiry_meter_is_registered_with_OpenTelemetry()
    {
        using var reader = new BaseExportingMetricReader(new DiscardingExporter());
        using var provider = Sdk.CreateMeterProviderBuilder()
            .ConfigureServices(static services => services.AddRaft(static raft => raft.UseTemporaryServer().AddLocks()))
            .AddReader(reader)
            .Build();
        using var meter = new Meter(CertificateMeter.Name);

        Assert.True(meter.CreateCounter<int>("probe").Enabled);
    }

    [Fact]
    public async Task Repeated_remoting_warning_is_written_to_the_host_log_once()
    {
        using var log = new AwaitedLog("cannot reach", Timeout);
        using var loggers = new LoggerFactory([log]);
        using var system = ActorSystem.Create(
            "logging", PreparedServers.SetupOf("akka.loglevel = WARNING", new Akka.Hosting.Logging.LoggerFactorySetup(loggers)));

        foreach (var peer in new[] { "n2", "n2", "n2", "n3" })
        {
            system.EventStream.Publish(new Akka.Event.Warning("remoting", GetType(), $"cannot reach {peer}"));
        }

        Assert.EndsWith("n2 (actor system logging)", await log.NextAsync(), StringComparison.Ordinal);
        Assert.EndsWith("n3 (actor system logging)", await log.NextAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Port_in_use_fails_startup_with_an_error_that_names_the_settings()
    {
        using var directory = new TemporaryDirectory();
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();
        using var server = Build([$"Servers:n1={other.LocalEndpoint}", "ServerId=n1", $"Storage:Directory={directory.Path}"]);

        var refusal = await Assert.ThrowsAsync<RaftConfigurationException>(() => server.StartAsync());

        Assert.EndsWith("change the port in Raft:Servers or Raft:Address", refusal.Message, StringComparison.Ordinal);
    }

    private static IHost Build(string[] settings)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration["Raft:AutoInit"] = "true";
        builder.Configuration.AddConfiguration(RaftConfigurationTests.Of(settings));
        builder.Services.AddRaft(static raft => raft
            .AddGroup("north", static () => new Echo("north"), typeof(Greeting))
            .AddGroup("south", static _ => new Echo("south")));
        return builder.Build();
    }

    public abstract record Greeting;

    public sealed record Hello(string To) : Greeting;

    public sealed record Unlisted(int Number);

    private sealed class Echo(string name) : IStateMachine
    {
        public object? Apply(in Command command) => $"{name}: {command.Value}";

        public object? Query(object query) => name;

        public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(name);

        public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<string>(read => name = read);
    }

    private sealed class DiscardingExporter : BaseExporter<Metric>
    {
        public override ExportResult Export(in Batch<Metric> batch) => ExportResult.Success;
    }
}
