using Akka.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Raft.Hosting;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Hosting;

/// <summary>Tests a server's health checks as ASP.NET Core runs them.</summary>
public sealed class HealthCheckTests
{
    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Server_without_a_quorum_is_live_but_not_ready_and_a_stopped_server_is_not_live()
    {
        using var directory = new TemporaryDirectory();
        var builder = Microsoft.Extensions.Hosting.Host.CreateApplicationBuilder();
        builder.Configuration["Raft:AutoInit"] = "true";
        builder.Services.AddRaft(raft => raft
            .AddHocon(
                ConfigurationFactory.ParseString($$"""
                    raft {
                      group = counter
                      server-id = n1
                      servers = [
                        { id = n1, address = "akka.tcp://raft@127.0.0.1:1" }, { id = n2, address = "akka.tcp://raft@127.0.0.1:2" }
                      ]
                      storage.directory = {{HoconText.Quote(directory.Path)}}
                    }
                    akka { actor.provider = remote, loglevel = OFF, remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 } }
                    """))
            .AddGroup("counter", static () => new BinaryCounter())
            .ConfigureHealthChecks(new RaftHealthOptions { MinFreeBytes = long.MaxValue }));
        using var host = builder.Build();
        await host.StartAsync();
        var checks = host.Services.GetRequiredService<HealthCheckService>();

        // Until the node has read its journal, every check reports that.
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        while ((await checks.CheckHealthAsync(static check =>
            check.Name == "raft-counter-integrity")).Status != HealthStatus.Healthy)
        {
            await Task.Delay(20, deadline.Token);
        }

        var withoutQuorum = await checks.CheckHealthAsync(
            static check => check.Name.StartsWith("raft-", StringComparison.Ordinal));

        Assert.Equal(
            [
                ("archive", HealthStatus.Healthy), ("disk", HealthStatus.Degraded), ("handlers", HealthStatus.Healthy),
                ("integrity", HealthStatus.Healthy),
                ("live", HealthStatus.Healthy), ("members", HealthStatus.Degraded), ("outbox", HealthStatus.Healthy),
                ("quota", HealthStatus.Healthy), ("ready", HealthStatus.Unhealthy), ("replication", HealthStatus.Healthy),
                ("snapshots", HealthStatus.Healthy),
            ],
            withoutQuorum.Entries.Select(static entry => (entry.Key["raft-counter-".Length..], entry.Value.Status)).Order());

        var server = host.Services.GetRequiredService<RaftRuntime>().GetServer("counter");
        await server.GracefulStop(TimeSpan.FromSeconds(20));

        var stopped = await checks.CheckHealthAsync(static check => check.Tags.Contains("live"));
        Assert.Equal(HealthStatus.Unhealthy, stopped.Entries["raft-counter-live"].Status);
        await host.StopAsync();
    }
}
