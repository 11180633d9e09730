using System.Security.Cryptography.X509Certificates;
using Akka.Actor.Setup;
using Akka.Remote.Transport.DotNetty;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Actors.Transport;

/// <summary>Tests Akka.Remote over the socket transport, including interoperability with Akka's own transport.</summary>
public sealed class RemotingTests : IAsyncLifetime
{
    private const string Sockets = "transport-class = \"Raft.Actors.Transport.Sockets.SocketTransport, Raft.Actors\"\n";
    private const string DotNetty = "";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    private readonly List<ActorSystem> _systems = [];

    [Theory]
    [InlineData(Sockets, Sockets)]
    [InlineData(Sockets, DotNetty)]
    [InlineData(DotNetty, Sockets)]
    [InlineData(Sockets + "public-hostname = localhost", Sockets + "public-hostname = localhost")]
    [InlineData(Sockets + "hostname = localhost", Sockets + "hostname = \"0.0.0.0\", public-hostname = \"127.0.0.1\"")]
    [InlineData(Sockets + "hostname = \"::1\"", Sockets + "hostname = \"::1\"")]
    public async Task Systems_exchange_messages_and_drop_oversized_ones(string firstTransport, string secondTransport)
    {
        await AssertExchangeAsync(Start(firstTransport), Start(secondTransport));
    }

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData("file")]
    [InlineData("store")]
    [InlineData("setup")]
    public async Task TLS_systems_reach_each_other_and_a_plaintext_system_cannot(string source)
    {
        using var directory = new TemporaryDirectory();
        using var authority = new Certificates("an authority");
        var path = authority.WriteServer(directory["server.pfx"]);
        using var certificate = X509CertificateLoader.LoadPkcs12FromFile(path, Certificates.Password);
        using var store = new X509Store(StoreName.My, StoreLocation.CurrentUser);
        store.Open(OpenFlags.ReadWrite);
        store.Add(certificate);
        try
        {
            var certificateHocon = source switch
            {
                "file" => $"certificate {{ path = {HoconText.Quote(path)}, password = \"{Certificates.Password}\" }}",
                "store" => $"certificate {{ use-thumbprint-over-file = on, thumbprint = \"{certificate.Thumbprint}\" }}",
                _ => string.Empty,
            };
            var setup = source == "setup" ? new DotNettySslSetup(certificate, suppressValidation: true) : null;
            var settings = $"{Sockets}\nenable-ssl = on\nssl {{ suppress-validation = on\n{certificateHocon} }}";
            var (one, other) = (Start(settings, setup), Start(settings, setup));
            await AssertExchangeAsync(one, other);

            var (plain, port) = (Start(Sockets), AddressOf(one).Port);
            await Assert.ThrowsAsync<ActorNotFoundException>(() => plain
                .ActorSelection($"akka.tcp://remoting@127.0.0.1:{port}/user/echo").ResolveOne(TimeSpan.FromSeconds(2)));
        }
        finally
        {
            store.Remove(certificate);
        }
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_systems.Select(static system => system.Terminate()));

    private static async Task AssertExchangeAsync(ActorSystem one, ActorSystem other)
    {
        foreach (var (from, to) in new[] { (one, other), (other, one) })
        {
            var echo = await from.ActorSelection($"{AddressOf(to)}/user/echo").ResolveOne(Timeout);
            echo.Tell(new string('x', 200_000));
            Assert.Equal("hello, and nothing longer", await echo.Ask<string>("hello", Timeout));
        }
    }

    private static Address AddressOf(ActorSystem system) => ((ExtendedActorSystem)system).Provider.DefaultAddress;

    private ActorSystem Start(string transport, DotNettySslSetup? tls = null)
    {
        var start = BootstrapSetup.Create().WithConfig($$"""
            akka {
              loglevel = OFF
              stdout-loglevel = OFF
              actor.provider = remote
              remote.dot-netty.tcp {
                hostname = "127.0.0.1"
                port = 0
                {{transport}}
              }
            }
            """);
        var system = ActorSystem.Create("remoting", tls is null ? ActorSystemSetup.Create(start) : start.And(tls));
        _systems.Add(system);
        system.ActorOf(Props.Create(() => new Echo()), "echo");
        return system;
    }

    private sealed class Echo : UntypedActor
    {
        private bool _receivedOversized;

        protected override void OnReceive(object message)
        {
            _receivedOversized |= message is string { Length: > 100 };
            Sender.Tell(_receivedOversized ? "the oversized message was delivered" : $"{message}, and nothing longer");
        }
    }
}
