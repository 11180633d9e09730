using Akka.Configuration;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Raft.Hosting;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Hosting;

/// <summary>Tests a client-only host that connects to a server in another host.</summary>
public sealed class HostedClientTests
{
    private const string Remoting = """
        akka.actor.provider = remote
        akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
        akka.loglevel = WARNING
        """;

    [Fact]
    public async Task Client_only_host_reaches_the_group_through_the_injected_actor_and_IRaftGroup()
    {
        using var directory = new TemporaryDirectory();
        using var server = Build(
            ConfigurationFactory.ParseString($$"""
                raft {
                  group = counter
                  server-id = n1
                  servers = [ { id = n1, address = "akka.tcp://raft@127.0.0.1:1" } ]
                  storage.directory = {{HoconText.Quote(directory.Path)}}
                }
                """ + Remoting));
        await server.StartAsync();
        var address = ((ExtendedActorSystem)server.Services.GetRequiredService<ActorSystem>()).Provider.DefaultAddress.ToString();
        using var worker = Build(
            $$"""raft { client-only = on, servers = [{ id = n1, address = "{{address}}" }] }""" + $"\n{Remoting}");
        await worker.StartAsync();

        var actor = worker.Services.GetRequiredService<IRequiredActor<BinaryCounter>>();
        Assert.IsType<LeaderInfo>(await actor.ActorRef.Ask<object>(new ClientRequest(new GetLeader()), TimeSpan.FromSeconds(20)));
        var applied = await actor.ActorRef.Ask<Applied>(new Apply(BitConverter.GetBytes(2)), TimeSpan.FromSeconds(20));
        Assert.Equal(2L, applied.Result);
        var counter = worker.Services.GetRequiredService<RaftClient>();
        Assert.Equal(5L, (await counter.ApplyAsync(BitConverter.GetBytes(3), TimeSpan.FromSeconds(30))).Result);
        Assert.Equal(5L, (await counter.ReadAsync(ReadOnlyMemory<byte>.Empty)).Result);
        await worker.StopAsync();
        await server.StopAsync();
    }

    private static IHost Build(Config hocon)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateApplicationBuilder();
        builder.Configuration["Raft:AutoInit"] = "true";
        builder.Services
            .AddAkka("raft", akka => akka.AddHocon(hocon, HoconAddMode.Prepend))
            .AddRaft(static raft => raft
                .UseApplicationActorSystem("raft")
                .AddGroup("counter", static () => new BinaryCounter()));
        return builder.Build();
    }
}
