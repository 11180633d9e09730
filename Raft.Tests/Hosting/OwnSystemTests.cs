using System.Net;
using System.Net.Sockets;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Raft.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Hosting;

/// <summary>
/// Tests that an application's actor system survives a failed TLS handshake with a peer, using only the library's default
/// settings.
/// </summary>
public sealed class OwnSystemTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", LongTest.Category)]
    public async Task Application_actor_system_survives_a_peer_that_fails_the_TLS_handshake(bool hasServer)
    {
        using var directory = new TemporaryDirectory();
        using var authority = new Certificates("an authority");
        using var peer = new TcpListener(IPAddress.Loopback, 0);
        peer.Start();
        var attempts = 0;
        using var stop = new CancellationTokenSource();
        var serving = ServeAsync();
        using var host = Microsoft.Extensions.Hosting.Host.CreateDefaultBuilder().ConfigureServices(services =>
        {
            services.AddAkka("raft", akka => akka.AddHocon(
                $$"""
                raft.tls { authority = {{HoconText.Quote(authority.WriteAuthority(directory["ca.pem"]))}}, identities = off }
                akka {
                  actor.provider = remote
                  loglevel = OFF
                  remote.dot-netty.tcp {
                    hostname = "127.0.0.1"
                    port = 0
                    enable-ssl = true
                    ssl.certificate {
                    path = {{HoconText.Quote(authority.WriteServer(directory["own.pfx"]))}}
                    password = "{{Certificates.Password}}"
                  }
                  }
                }
                """,
                HoconAddMode.Prepend));

            // To bootstrap, a server repeatedly asks its peer whether the peer has no state yet, which opens connections to
            // the peer.
            services.AddRaft(raft => raft
                .UseApplicationActorSystem("raft")
                .AddGroup("g", static () => new RecordingStateMachine([]))
                .AddHocon($$"""
                    raft {
                      client-only = {{(hasServer ? "off" : "on")}}
                      server-id = n1
                      servers = [
                        { id = n1, address = "akka.ssl.tcp://raft@127.0.0.1:1" }
                        { id = n2, address = "akka.ssl.tcp://raft@{{peer.LocalEndpoint}}" }
                      ]
                      storage.directory = {{HoconText.Quote(directory["data"])}}
                    }
                    """));
        }).Build();
        await host.StartAsync();
        var system = host.Services.GetRequiredService<ActorSystem>();
        var client = RaftRuntime.Of(system).GetClient("g");

        // The connection is retried, and the actor system keeps running.
        await Assert.ThrowsAsync<RaftRequestException>(() => client.ReadAsync("q", timeout: TimeSpan.FromSeconds(4)));
        Assert.True(attempts > 1, $"{attempts} attempts");
        Assert.False(system.WhenTerminated.IsCompleted);
        Assert.Null(CoordinatedShutdown.Get(system).ShutdownReason);
        await host.StopAsync();
        await stop.CancelAsync();
        await serving;

        async Task ServeAsync()
        {
            try
            {
                while (true)
                {
                    using var socket = await peer.AcceptSocketAsync(stop.Token);
                    _ = await socket.ReceiveAsync(new byte[4096]);
                    attempts++;
                }
            }
            catch (Exception stopped) when (stopped is OperationCanceledException or SocketException)
            {
                // The test has finished. A stopping host may reset its last connection.
            }
        }
    }
}
