using Akka.Configuration;
using Akka.Hosting;
using Microsoft.Extensions.Hosting;
using Raft.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Hosting;

/// <summary>Tests a server that runs in a dedicated actor system.</summary>
public sealed class OwnSystemServerTests
{
    [Fact]
    public async Task Server_with_invalid_settings_releases_its_port_and_files()
    {
        using var directory = new TemporaryDirectory();
        var port = HostGroup.FreePorts(1)[0];

        using var refused = Create("raft.admission.max-command-bytes = 9MiB");
        await Assert.ThrowsAsync<RaftConfigurationException>(() => refused.StartAsync());

        using var host = Create(string.Empty);
        await host.StartAsync();
        await host.StopAsync();

        IHost Create(string setting)
        {
            var builder = new HostApplicationBuilder();
            builder.Services.AddRaft(raft => AddGroup(raft).AddHocon(
                ConfigurationFactory.ParseString($$"""
                    {{setting}}
                    raft {
                      group = g
                      server-id = n1
                      servers = [ { id = n1, address = "akka.tcp://raft@127.0.0.1:{{port}}" } ]
                      storage.directory = {{HoconText.Quote(directory["data"])}}
                    }
                    akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}} }
                    """)));
            return builder.Build();
        }
    }

    /// <summary>Regression test: the server used to listen on 0.0.0.0:2552, where its peers could not find it.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Server_listens_on_its_address_from_the_server_list(bool hasOwnSystem)
    {
        using var directory = new TemporaryDirectory();
        var address = $"akka.tcp://ledger@127.0.0.1:{HostGroup.FreePorts(1)[0]}";
        var config = ConfigurationFactory.ParseString($$"""
            raft {
              group = g
              server-id = n1
              servers = [ { id = n1, address = "{{address}}" } ]
              storage.directory = {{HoconText.Quote(directory["data"])}}
            }
            akka { loglevel = OFF, actor.provider = remote }
            """);
        var builder = new HostApplicationBuilder();
        builder.Services.AddRaft(raft => AddGroup(raft).AddHocon(config));
        if (!hasOwnSystem)
        {
            builder.Services.AddRaft(static raft => raft.UseApplicationActorSystem("ledger")).AddAkka("ledger", static _ => { });
        }

        using var host = builder.Build();
        await host.StartAsync();

        using var other = ActorSystem.Create(
            "other",
            ConfigurationFactory.ParseString("""
                akka { loglevel = OFF, actor.provider = remote }
                akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
                """).WithFallback(RaftRemoting.Defaults));
        var client = RaftClient.Start(other, new RaftClientSettings { Group = "g", Contacts = [address] });

        // The client retries until a leader is elected.
        await client.RequestAsync<LeaderVerified>(new VerifyLeader());
        Assert.Equal(address, (await client.RequestAsync<LeaderInfo>(new GetLeader())).LeaderAddress);
        await other.Terminate();
        await host.StopAsync();
    }

    [Fact]
    public async Task Server_without_a_configured_address_fails_to_start()
    {
        var builder = new HostApplicationBuilder();
        builder.Services.AddRaft(static raft => AddGroup(raft).AddHocon("raft.server-id = n4"));
        using var host = builder.Build();

        var refusal = await Assert.ThrowsAsync<RaftConfigurationException>(() => host.StartAsync());

        Assert.Contains("raft.servers has no address of server 'n4'", refusal.Message, StringComparison.Ordinal);
    }

    private static RaftBuilder AddGroup(RaftBuilder raft) => raft.AddGroup("g", static () => new RecordingStateMachine([]));
}
