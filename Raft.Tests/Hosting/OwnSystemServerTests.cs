using Akka.Configuration;
using Akka.Hosting;
using Microsoft.Extensions.Hosting;
using Raft.Actors.Client;
using Raft.Actors.Remoting;
using Raft.Actors.Settings;
using Raft.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Hosting;

/// <summary>A server in an actor system of its own (<c>AddRaftServer</c>).</summary>
public sealed class OwnSystemServerTests
{
    [Fact]
    public async Task A_server_whose_settings_are_refused_leaves_its_port_and_its_files_free()
    {
        using var directory = new TemporaryDirectory();
        var port = HostGroup.FreePorts(1)[0];

        using var refused = Create("raft.intake.max-command-bytes = 9MiB");
        await Assert.ThrowsAsync<RaftConfigurationException>(() => refused.StartAsync());

        using var host = Create(string.Empty);
        await host.StartAsync();
        await host.StopAsync();

        IHost Create(string setting)
        {
            var builder = new HostApplicationBuilder();
            builder.Services.AddRaftServer(
                ConfigurationFactory.ParseString($$"""
                    {{setting}}
                    raft {
                      group = g
                      server-id = n1
                      servers = [ { id = n1, address = "akka.tcp://raft@127.0.0.1:{{port}}" } ]
                      storage.directory = {{HoconText.Quote(directory["data"])}}
                    }
                    akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}} }
                    """),
                static () => new RecordingStateMachine([]));
            return builder.Build();
        }
    }

    /// <summary>It listened at 0.0.0.0:2552, where the others never found it.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_server_listens_at_its_address_in_the_list_of_servers(bool hasOwnSystem)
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
        _ = hasOwnSystem
            ? builder.Services.AddRaftServer(config, static () => new RecordingStateMachine([]))
            : builder.Services.AddRaftClient().AddAkka("ledger", akka =>
                akka.WithRaft(config, static () => new RecordingStateMachine([])));
        using var host = builder.Build();
        await host.StartAsync();

        using var other = ActorSystem.Create(
            "other",
            ConfigurationFactory.ParseString("""
                akka { loglevel = OFF, actor.provider = remote }
                akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
                """).WithFallback(RaftRemoting.Defaults));
        var client = RaftClient.Start(other, new RaftClientSettings { Group = "g", Contacts = [address] });

        // The client tries until there is a leader.
        await client.RequestAsync<LeaderVerified>(new VerifyLeader());
        Assert.Equal(address, (await client.RequestAsync<LeaderInfo>(new GetLeader())).LeaderAddress);
        await other.Terminate();
        await host.StopAsync();
    }

    [Fact]
    public async Task A_server_that_has_no_address_anywhere_is_refused()
    {
        var builder = new HostApplicationBuilder();
        builder.Services.AddRaftServer(
            ConfigurationFactory.ParseString("raft { group = g, server-id = n4 }"), static () => new RecordingStateMachine([]));
        using var host = builder.Build();

        var refusal = await Assert.ThrowsAsync<RaftConfigurationException>(() => host.StartAsync());

        Assert.Contains("raft.servers has no address of server 'n4'", refusal.Message, StringComparison.Ordinal);
    }
}
