using Akka.Configuration;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Raft.Actors.Protocol.Wire;
using Raft.Hosting;
using Raft.Tests.Processes;

namespace Raft.Tests.Actors.Transport;

/// <summary>
/// Tests that the Akka.Remote settings that a group needs to recover from network failures are applied by default, and that
/// the application's own settings override them.
/// </summary>
public sealed class RaftRemotingTests
{
    [Fact]
    public void Remoting_defaults_allow_fast_reconnection_after_a_network_failure()
    {
        var remote = RaftRemoting.Defaults.GetConfig("akka.remote");
        Assert.False(remote.GetBoolean("use-passive-connections", true));
        Assert.Equal(TimeSpan.FromMilliseconds(1), remote.GetTimeSpan("retry-gate-closed-for"));
        Assert.Equal(TimeSpan.FromSeconds(10), remote.GetTimeSpan("transport-failure-detector.acceptable-heartbeat-pause"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Application_remoting_settings_override_the_defaults(bool addsAkkaFirst)
    {
        const string applicationHocon = "akka.remote.dot-netty.tcp.maximum-frame-size = 1MiB";
        var remote = await RemoteAsync(applicationHocon, addsAkkaFirst);
        Assert.Equal(1 << 20, remote.GetByteSize("dot-netty.tcp.maximum-frame-size"));
        Assert.Contains("RaftTransport", remote.GetString("dot-netty.tcp.transport-class"), StringComparison.Ordinal);
    }

    /// <summary>
    /// A peer sends messages as soon as the port is open. Without the Raft serializer, Akka.NET would log an exception for
    /// each of them.
    /// </summary>
    [Fact]
    public async Task Serializer_is_registered_before_any_extension_starts()
    {
        using var system = ActorSystem.Create("raft", RaftRemoting.Defaults);
        var serializer = system.Serialization.FindSerializerFor(new GetStatus());
        Assert.Equal(RaftMessageSerializer.FixedIdentifier, serializer.Identifier);
        await system.Terminate();
    }

    /// <summary>
    /// A proxy closes a connection at once while its peer is down. Whether that overtakes the handshake is a race, so the test
    /// connects many times.
    /// </summary>
    [Theory]
    [InlineData("sockets")]
    [InlineData("dot-netty")]
    public async Task Connection_that_closes_before_the_handshake_fails_without_waiting_for_the_timeout(string transport)
    {
        var ports = HostGroup.FreePorts(2);
        using var proxy = new TcpProxy(ports[0], ports[1]);
        using var system = ActorSystem.Create("raft", ConfigurationFactory.ParseString($$"""
            raft.remoting.transport = {{transport}}
            akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = remote }
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0, connection-timeout = 1h }
            """).WithFallback(RaftRemoting.Defaults));

        for (var attempt = 0; attempt < 500; attempt++)
        {
            // Each attempt has an address of its own, because repeated attempts are slowed down.
            var peer = system.ActorSelection($"akka.tcp://peer{attempt}@127.0.0.1:{ports[0]}/user");
            Assert.Null((await peer.Ask<ActorIdentity>(new Identify(attempt), TimeSpan.FromSeconds(30))).Subject);
        }

        await system.Terminate();
    }

    /// <summary>
    /// With port reuse, Linux would let both systems listen on the port, and would distribute the connections between them.
    /// </summary>
    [Theory]
    [InlineData("sockets")]
    [InlineData("dot-netty")]
    public async Task Two_actor_systems_cannot_listen_on_the_same_port(string transport)
    {
        var config = ConfigurationFactory.ParseString($$"""
            raft.remoting.transport = {{transport}}
            akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = remote }
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{HostGroup.FreePorts(1)[0]}} }
            """).WithFallback(RaftRemoting.Defaults);
        using var first = ActorSystem.Create("raft", config);

        Assert.ThrowsAny<Exception>(() => ActorSystem.Create("raft", config));

        await first.Terminate();
        using var next = ActorSystem.Create("raft", config);
        await next.Terminate();
    }

    /// <summary>The host adds its security settings as a fallback to the defaults.</summary>
    [Fact]
    public void Fallback_added_to_the_defaults_takes_effect() =>
        Assert.True(RaftRemoting.Defaults.WithFallback("raft.tls.insecure = on").GetBoolean("raft.tls.insecure"));

    private static async Task<Config> RemoteAsync(string applicationHocon, bool addsAkkaFirst)
    {
        using var host = Microsoft.Extensions.Hosting.Host.CreateDefaultBuilder()
            .ConfigureServices(services => _ = addsAkkaFirst ? AddClient(AddAkka(services)) : AddAkka(AddClient(services)))
            .Build();
        await host.StartAsync();
        var remote = host.Services.GetRequiredService<ActorSystem>().Settings.Config.GetConfig("akka.remote");
        await host.StopAsync();
        return remote;

        IServiceCollection AddAkka(IServiceCollection services) => services.AddAkka("raft", akka => akka
            .AddHocon(
                "akka { actor.provider = remote, remote.dot-netty.tcp { hostname = \"127.0.0.1\", port = 0 } }",
                HoconAddMode.Prepend)
            .AddHocon(applicationHocon, HoconAddMode.Prepend));
    }

    private static IServiceCollection AddClient(IServiceCollection services) => services.AddRaft(
        static raft => raft.UseApplicationActorSystem("raft").AddLocks().AddHocon(
            """raft { client-only = on, servers = [{ id = n1, address = "akka.tcp://raft@127.0.0.1:1" }] }"""));
}
