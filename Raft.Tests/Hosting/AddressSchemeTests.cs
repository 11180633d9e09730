using Raft.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Hosting;

/// <summary>Tests the addresses of servers whose transport has adapters.</summary>
public sealed class AddressSchemeTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly int[] _ports = HostGroup.FreePorts(2);

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("trttl")]
    [InlineData("gremlin, trttl")]
    public async Task Servers_listed_by_host_and_port_elect_a_leader(string adapters)
    {
        await using RaftRuntime first = Start(0, adapters, string.Empty), second = Start(1, adapters, string.Empty);

        var applied = await second.GetClient("g").ApplyAsync(BitConverter.GetBytes(1), TimeSpan.FromSeconds(30));

        Assert.Equal(1L, applied.Result);
    }

    [Theory]
    [InlineData("trttl", "akka.tcp", "akka.trttl.tcp://")]
    [InlineData("", "akka.trttl.tcp", "akka.tcp://")]
    [InlineData("", "akka.ssl.tcp", "akka.tcp://")]
    public void Server_refuses_a_peer_that_its_transport_cannot_reach(string adapters, string scheme, string remedy)
    {
        var refusal = Assert.Throws<RaftConfigurationException>(() => Start(0, adapters, $"{scheme}://raft@"));

        Assert.StartsWith($"Raft:Servers = '{scheme}://", refusal.Message, StringComparison.Ordinal);
        Assert.Contains($"begin with {remedy}", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Client_refuses_contacts_that_its_transport_cannot_reach()
    {
        using var system = RaftSystem.CreateClient("app", "akka { loglevel = OFF, remote.dot-netty.tcp.hostname = localhost }");

        var refusal = Assert.Throws<RaftConfigurationException>(
            () => RaftClient.Start(system, new() { Group = "g", Contacts = ["akka.trttl.tcp://raft@127.0.0.1:1"] }));

        Assert.Contains("begin with akka.tcp://", refusal.Message, StringComparison.Ordinal);
    }

    private RaftRuntime Start(int index, string adapters, string prefix) => RaftRuntime.Start(
        static raft => raft.AddGroup("g", static () => new BinaryCounter()),
        RaftConfigurationTests.Of(
            $"ServerId=n{index}",
            $"Servers:n0={prefix}127.0.0.1:{_ports[0]}",
            $"Servers:n1={prefix}127.0.0.1:{_ports[1]}",
            $"Storage:Directory={_directory.Path}",
            $"Hocon=akka {{ loglevel = OFF, remote.dot-netty.tcp.applied-adapters = [{adapters}] }}"));
}
