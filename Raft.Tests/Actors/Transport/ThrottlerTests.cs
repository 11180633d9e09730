using Akka.Remote;
using Akka.Remote.Transport;
using Raft.Tests.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Actors.Transport;

/// <summary>Cuts the network with Akka.Remote's throttler, as an application's test does (docs/guide/testing.md).</summary>
public sealed class ThrottlerTests(ITestOutputHelper output) : Akka.TestKit.Xunit2.TestKit("akka.loglevel = WARNING", output)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(40);

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Leader_behind_a_blackhole_commits_nothing_and_catches_up_afterwards()
    {
        using var directory = new TemporaryDirectory();
        var ports = HostGroup.FreePorts(3);
        var systems = ports.Select(port => CreateSystem(port, ports, directory.Path)).ToArray();
        try
        {
            var servers = systems.ToDictionary(static one => one, static one => one.StartRaft(() => new BinaryCounter()));
            var isolated = await FindLeaderAsync(servers);
            var others = servers.Where(server => server.Key != isolated).ToDictionary();
            servers[isolated].Tell(Add(1), TestActor);
            var term = (await ExpectMsgAsync<Applied>(Timeout)).Term;

            await ThrottleAsync(isolated, others.Keys, Blackhole.Instance);
            servers[isolated].Tell(Add(10), TestActor);
            await ExpectMsgAsync<RaftFailure>(Timeout);
            servers[await FindLeaderAsync(others)].Tell(Add(100), TestActor);
            Assert.Equal(101L, (await ExpectMsgAsync<Applied>(Timeout)).Result);
            Assert.Equal(1L, await ReadAsync(servers[isolated]));

            // Only the isolated system throttles, so it would hear of the new term if its fast path bypassed the throttler.
            Assert.Equal(term, (await servers[isolated].Ask<LeaderInfo>(new GetLeader(), Timeout)).Term);

            await ThrottleAsync(isolated, others.Keys, Unthrottled.Instance);
            await AwaitAssertAsync(async () => Assert.Equal(101L, await ReadAsync(servers[isolated])), Timeout);
        }
        finally
        {
            await Task.WhenAll(systems.Select(static system => system.Terminate()));
        }
    }

    private static Apply Add(int amount) => new(BitConverter.GetBytes(amount));

    private static async Task<object?> ReadAsync(IActorRef server) =>
        (await server.Ask<ReadResult>(new Read("value", ReadConsistency.Stale), Timeout)).Result;

    private static ActorSystem CreateSystem(int port, int[] ports, string directory)
    {
        var members = ports.Select(static one => $$"""{ id = n{{one}}, address = "akka.trttl.tcp://raft@127.0.0.1:{{one}}" }""");
        return RaftSystem.Create("raft", $$"""
            raft.server-id = n{{port}}
            raft.servers = [{{string.Join(", ", members)}}]
            raft.storage.directory = {{HoconText.Quote(directory)}}
            akka.loglevel = WARNING
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}}, applied-adapters = [trttl] }
            """);
    }

    private static async Task ThrottleAsync(ActorSystem system, IEnumerable<ActorSystem> peers, ThrottleMode mode)
    {
        foreach (var peer in peers)
        {
            await ThrottleAsync(system, peer, mode);
        }
    }

    private static async Task ThrottleAsync(ActorSystem from, ActorSystem to, ThrottleMode mode)
    {
        var transport = ((IRemoteActorRefProvider)((ExtendedActorSystem)from).Provider).Transport;
        var address = ((ExtendedActorSystem)to).Provider.DefaultAddress;
        Assert.True(await transport.ManagementCommand(new SetThrottle(address, ThrottleTransportAdapter.Direction.Both, mode)));
    }

    private async Task<ActorSystem> FindLeaderAsync(Dictionary<ActorSystem, IActorRef> servers)
    {
        ActorSystem? leader = null;
        await AwaitAssertAsync(
            async () =>
            {
                foreach (var (system, server) in servers)
                {
                    leader = await server.Ask<object>(new VerifyLeader(), Timeout) is LeaderVerified ? system : leader;
                }

                Assert.NotNull(leader);
            },
            Timeout);
        return leader!;
    }
}
