using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Cluster.Tools.PublishSubscribe;
using Akka.DistributedData;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Raft.Hosting;
using Raft.Tests.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;
using Subscribe = Akka.Cluster.Tools.PublishSubscribe.Subscribe;

namespace Raft.Tests.AkkaCluster;

/// <summary>Runs an application's own Akka.Cluster features in the actor system that it shares with Raft's servers.</summary>
public sealed class ApplicationClusterTests(ITestOutputHelper output) : Akka.TestKit.Xunit2.TestKit(string.Empty, output)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(40);
    private static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(2);

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Cluster_features_and_own_messages_work_while_Raft_actors_stay_closed()
    {
        using var directory = new TemporaryDirectory();
        var ports = HostGroup.FreePorts(2);
        using var first = Build(ports[0], ports, directory.Path);
        using var second = Build(ports[1], ports, directory.Path);
        await Task.WhenAll(first.StartAsync(), second.StartAsync());
        try
        {
            var (here, there) = (SystemOf(first), SystemOf(second));
            var counter = second.Services.GetRequiredService<RaftClient>();
            Assert.Equal(3L, (await counter.ApplyAsync(BitConverter.GetBytes(3), Timeout)).Result);
            var server = await here.ActorSelection($"{AddressOf(ports[1])}/user/raft-counter").ResolveOne(Timeout);
            var probe = CreateTestProbe(here);

            // A watch that the filter dropped would hold up all later system messages on the connection.
            await probe.WatchAsync(server);
            server.Tell(PoisonPill.Instance);
            here.ActorSelection($"{AddressOf(ports[1])}/user/raft-*").Tell(PoisonPill.Instance);

            await CheckShardingAsync(first, ports);
            await CheckOwnActorAsync(here, there, probe);
            await CheckSingletonAsync(second, ports[0]);
            await CheckPublishAsync(here, there);
            await CheckDistributedDataAsync(here, there);
            Assert.Equal(6L, (await counter.ApplyAsync(BitConverter.GetBytes(3), Timeout)).Result);
            Assert.False(probe.HasMessages);
        }
        finally
        {
            await Task.WhenAll(first.StopAsync(), second.StopAsync());
        }
    }

    private static string AddressOf(int port) => $"akka.tcp://app@127.0.0.1:{port}";

    private static ActorSystem SystemOf(IHost host) => host.Services.GetRequiredService<ActorSystem>();

    private static IHost Build(int port, int[] ports, string directory)
    {
        var members = ports.Select(static one => $$"""{ id = n{{one}}, address = "{{AddressOf(one)}}" }""");
        var hocon = $$"""
            raft.server-id = n{{port}}
            raft.servers = [{{string.Join(", ", members)}}]
            raft.storage.directory = {{HoconText.Quote(directory)}}
            akka.loglevel = WARNING
            akka.cluster.min-nr-of-members = 2
            """;
        var extractor = HashCodeMessageExtractor.Create(10, static message => (message as Locate)?.Id);
        var sharding = new ShardOptions { StateStoreMode = StateStoreMode.DData };
        var builder = Microsoft.Extensions.Hosting.Host.CreateApplicationBuilder();
        builder.Configuration["Raft:AutoInit"] = "true";
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.Services
            .AddAkka("app", akka => akka
                .AddHocon(hocon, HoconAddMode.Prepend)
                .WithRemoting("127.0.0.1", port)
                .WithClustering(new ClusterOptions { SeedNodes = [AddressOf(ports[0])] })
                .WithShardRegion<Locator>("locators", static _ => Props.Create<Locator>(), extractor, sharding)
                .WithSingleton<Locate>("singleton", Props.Create<Locator>()))
            .AddRaft(static raft => raft.UseApplicationActorSystem("app").AddGroup("counter", static () => new BinaryCounter()));
        return builder.Build();
    }

    private static async Task CheckOwnActorAsync(ActorSystem here, ActorSystem there, Akka.TestKit.TestProbe probe)
    {
        var port = Akka.Cluster.Cluster.Get(there).SelfAddress.Port!.Value;
        there.ActorOf(Props.Create<Locator>(), "own");
        var own = await here.ActorSelection($"{AddressOf(port)}/user/own").ResolveOne(Timeout);
        Assert.Equal(new Located(port), await own.Ask<Located>(new Locate("a"), Timeout));
        await probe.WatchAsync(own);
        own.Tell(PoisonPill.Instance);
        await probe.ExpectTerminatedAsync(own, Timeout);
    }

    private Task CheckDistributedDataAsync(ActorSystem here, ActorSystem there)
    {
        var key = new FlagKey("flag");
        var update = Dsl.Update(key, Flag.False, WriteLocal.Instance, static flag => flag.SwitchOn());
        DistributedData.Get(here).Replicator.Tell(update, ActorRefs.Nobody);
        var replicator = DistributedData.Get(there).Replicator;
        return AwaitAssertAsync(
            async () => Assert.IsType<GetSuccess>(await replicator.Ask<object>(Dsl.Get(key, ReadLocal.Instance), AttemptTimeout)),
            Timeout);
    }

    private Task CheckShardingAsync(IHost host, int[] ports) => AwaitAssertAsync(
        async () =>
        {
            var region = host.Services.GetRequiredService<IRequiredActor<Locator>>().ActorRef;
            var calls = Enumerable.Range(0, 30).Select(id => region.Ask<Located>(new Locate($"{id}"), AttemptTimeout));
            Assert.Equal(ports.Order(), (await Task.WhenAll(calls)).Select(static one => one.Port).Distinct().Order());
        },
        Timeout);

    private Task CheckSingletonAsync(IHost host, int oldest) => AwaitAssertAsync(
        async () =>
        {
            var proxy = host.Services.GetRequiredService<IRequiredActor<Locate>>().ActorRef;
            Assert.Equal(new Located(oldest), await proxy.Ask<Located>(new Locate("a"), AttemptTimeout));
        },
        Timeout);

    private Task CheckPublishAsync(ActorSystem here, ActorSystem there)
    {
        var subscriber = CreateTestProbe(there);
        DistributedPubSub.Get(there).Mediator.Tell(new Subscribe("topic", subscriber), ActorRefs.Nobody);
        return AwaitAssertAsync(
            async () =>
            {
                DistributedPubSub.Get(here).Mediator.Tell(new Publish("topic", new Locate("a")));
                await subscriber.ExpectMsgAsync(new Locate("a"), AttemptTimeout);
            },
            Timeout);
    }

    public sealed record Locate(string Id);

    public sealed record Located(int Port);

    public sealed class Locator : UntypedActor
    {
        protected override void OnReceive(object message) =>
            Sender.Tell(new Located(Akka.Cluster.Cluster.Get(Context.System).SelfAddress.Port!.Value));
    }
}
