using Akka.Configuration;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Discovery;

/// <summary>
/// Tests servers in separate actor systems that discover each other through a real Akka.Cluster, with SQLite storage. Each is
/// given only one contact address.
/// </summary>
public sealed class DiscoveryTests : IAsyncLifetime, IDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(90);

    private readonly TemporaryDirectory _directory = new();
    private readonly SortedDictionary<int, (ActorSystem System, IActorRef Raft, RaftStorage Storage)> _servers = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_servers.Keys.ToArray().Select(StopAsync));

    public void Dispose() => _directory.Dispose();

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Three_servers_bootstrap_a_fourth_joins_and_one_restarts_at_a_new_address()
    {
        Start(1);
        Start(2);
        await Task.Delay(TimeSpan.FromSeconds(3));
        Assert.All(_servers.Keys, number => Assert.True(StatusOf(number).Result.Configuration.IsEmpty));

        Start(3);
        await Converged("n1 n2 n3");
        await Apply(5);

        // This server has no bootstrap-expect. It is added as a nonvoter and then promoted.
        Start(4, expect: 0);
        await Converged("n1 n2 n3 n4");
        await Apply(7);

        var before = (await StatusOf(2)).Configuration.Find(new ServerId("n2"))!.Address;
        await StopAsync(2);
        Start(2);
        await Converged("n1 n2 n3 n4");
        Assert.NotEqual(before, (await StatusOf(2)).Configuration.Find(new ServerId("n2"))!.Address);
        await Apply(9);
        await Poll.UntilPassedAsync(async () =>
        {
            foreach (var server in _servers.Values)
            {
                Assert.Equal(
                    21L, ((ReadResult)await server.Raft.Ask<object>(new Read("sum", ReadConsistency.Stale), WaitTimeout)).Result);
            }
        });
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Group_recovers_after_all_servers_restart_at_new_addresses()
    {
        Start(1);
        Start(2);
        Start(3);
        await Converged("n1 n2 n3");
        await Apply(5);
        foreach (var number in new[] { 1, 2, 3 })
        {
            await StopAsync(number);
        }

        Start(3);
        Start(1);
        Start(2);
        await Converged("n1 n2 n3");
        await Apply(7);
    }

    [Fact]
    public async Task Discovery_is_refused_without_Akka_Cluster()
    {
        using var system = ActorSystem.Create("raft", "akka.stdout-loglevel = OFF");
        var settings = new RaftSettings
        {
            Group = "found",
            ServerId = new ServerId("n1"),
            Discovery = new DiscoverySettings { Enabled = true },
            Journal = new JournalSettings { Plugin = "akka.persistence.journal.inmem" },
            Snapshots = new SnapshotSettings { Plugin = SnapshotSettings.NoPlugin },
        };
        var refused = Assert.Throws<RaftConfigurationException>(
            () => RaftExtension.Get(system).Start(settings, static () => new Sum()));
        Assert.Contains("akka.actor.provider", refused.Message, StringComparison.Ordinal);
        await system.Terminate();
    }

    /// <summary>Starts a server on a new port, and joins it to the cluster of the running servers.</summary>
    private void Start(int number, int expect = 3)
    {
        var config = ConfigurationFactory.ParseString($$"""
            raft {
              group = found
              server-id = n{{number}}
              storage.directory = {{HoconText.Quote(_directory.Path)}}
              discovery { enabled = on, role = raft, bootstrap-expect = {{expect}}, stable-for = 1s }
            }
            akka {
              loglevel = WARNING
              actor.provider = cluster
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
              remote.retry-gate-closed-for = 500ms
              cluster {
                roles = [raft]
                downing-provider-class = ""
                gossip-interval = 200ms
                leader-actions-interval = 200ms
                failure-detector.acceptable-heartbeat-pause = 5s
              }
            }
            """);
        var storage = RaftStorage.Open(config);
        var system = ActorSystem.Create("raft", storage.Apply(BootstrapSetup.Create().WithConfig(config)));
        var contact = _servers.Count > 0
            ? Akka.Cluster.Cluster.Get(_servers.First().Value.System).SelfAddress
            : Akka.Cluster.Cluster.Get(system).SelfAddress;
        _servers[number] =
            (system, RaftExtension.Get(system).Start(RaftSettings.Create(config), static () => new Sum()), storage);
        Akka.Cluster.Cluster.Get(system).Join(contact);
    }

    private async Task StopAsync(int number)
    {
        var (system, _, storage) = _servers[number];
        _servers.Remove(number);
        await system.Terminate();
        storage.Dispose();
    }

    private Task<RaftStatus> StatusOf(int number) => _servers[number].Raft.Ask<RaftStatus>(new GetStatus(), WaitTimeout);

    /// <summary>Waits until all servers agree on the leader and have these voters, each at its current address.</summary>
    private Task Converged(string voters) => Poll.UntilPassedAsync(async () =>
    {
        var leaders = new HashSet<ServerId>();
        foreach (var (number, server) in _servers)
        {
            var status = Assert.IsType<RaftStatus>(await server.Raft.Ask<object>(new GetStatus(), WaitTimeout));
            Assert.Equal(
                voters,
                string.Join(' ', status.Configuration.Voters.Select(static id => id.Value).Order(StringComparer.Ordinal)));
            Assert.False(status.LeaderId.IsNone);
            leaders.Add(status.LeaderId);
            Assert.All(_servers, other => Assert.Equal(
                Akka.Cluster.Cluster.Get(other.Value.System).SelfAddress.ToString(),
                status.Configuration.Find(new ServerId($"n{other.Key}"))!.Address));
        }

        Assert.Single(leaders);
    });

    private Task Apply(long amount) => Poll.UntilPassedAsync(async () =>
    {
        var responses = await Task.WhenAll(
            _servers.Values.Select(static server => server.Raft.Ask<object>(new VerifyLeader(), WaitTimeout)));
        var leader = _servers.Values.ElementAt(
            Array.FindIndex(responses, static response => response is LeaderVerified) is >= 0 and var position
                ? position
                : throw new Xunit.Sdk.XunitException("no leader"));
        Assert.IsType<Applied>(await leader.Raft.Ask<object>(new Apply(BitConverter.GetBytes(amount)), WaitTimeout));
    });

    private sealed class Sum : IStateMachine
    {
        private long _sum;

        public object? Apply(in Command command) => _sum += BitConverter.ToInt64(command.Bytes.Span);

        public object? Query(object query) => _sum;

        public IStateMachineSnapshot TakeSnapshot() => new StreamSnapshot(stream => new BinaryWriter(stream).Write(_sum));

        public IStateMachineRestore BeginRestore() =>
            StreamRestore.Of(stream => new BinaryReader(stream).ReadInt64(), value => _sum = value);
    }
}
