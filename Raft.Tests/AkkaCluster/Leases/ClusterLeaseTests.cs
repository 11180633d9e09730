using System.Threading.Channels;
using Akka.Cluster.Sharding;
using Akka.Cluster.Tools.Singleton;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Remote;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Raft.Hosting;
using Raft.Locks;
using Raft.Locks.Messages;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.AkkaCluster.Leases;

/// <summary>
/// Tests a real Akka.Cluster whose Akka leases are stored in a real group. The group runs in a separate actor system in the
/// same process.
/// </summary>
public sealed class ClusterLeaseTests : IAsyncLifetime, IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly TemporaryDirectory _directory = new();
    private readonly Channel<string> _events = Channel.CreateUnbounded<string>();
    private readonly Channel<long> _tokens = Channel.CreateUnbounded<long>();
    private readonly IHost _host;

    public ClusterLeaseTests()
    {
        var server = $"akka.tcp://raft@127.0.0.1:{HostGroup.FreePorts(1)[0]}";
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration["Raft:AutoInit"] = "true";
        var lease = new RaftLeaseOption { RenewalInterval = TimeSpan.FromMilliseconds(500) };
        builder.Services.AddRaft(raft => raft.AddLocks().AddAkkaLease(lease).AddSplitBrainResolver().AddHocon(
            ConfigurationFactory.ParseString($$"""
                raft {
                  group = locks
                  server-id = n1
                  servers = [ { id = n1, address = "{{server}}" } ]
                  storage.directory = {{HoconText.Quote(_directory["data"])}}
                }
                akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{Address.Parse(server).Port}} }
                """)));
        builder.Services.AddAkka("app", akka => akka
            .AddHocon(
                """
                akka {
                  loglevel = OFF
                  actor.provider = cluster
                  remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
                  cluster.failure-detector.acceptable-heartbeat-pause = 500ms
                  cluster.split-brain-resolver.stable-after = 1s
                  cluster.singleton { use-lease = "akka.coordination.lease.raft", lease-retry-interval = 200ms }
                  cluster.sharding { use-lease = "akka.coordination.lease.raft", lease-retry-interval = 200ms }
                }
                """,
                HoconAddMode.Prepend));
        _host = builder.Build();
    }

    private CoordinationClient Coordination => _host.Services.GetRequiredService<CoordinationClient>();

    public Task InitializeAsync() => _host.StartAsync();

    public Task DisposeAsync() => _host.StopAsync();

    public void Dispose()
    {
        _host.Dispose();
        _directory.Dispose();
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Singleton_runs_only_while_its_process_holds_the_lease()
    {
        const string Name = "app-singleton-akka://app/user/important";
        var (system, held) = await JoinWithoutLeaseAsync(Name);
        var settings = ClusterSingletonManagerSettings.Create(system).WithSingletonName("important");
        system.ActorOf(
            ClusterSingletonManager.Props(
                Props.Create(() => new LifecycleActor(_events, _tokens)), PoisonPill.Instance, settings),
            "important");
        await AssertNothingStartsAsync();

        await held.DisposeAsync();
        await ExpectEventAsync("started");
        var holder = await HolderAsync(Name);
        Assert.True(holder.Token > held.Token);

        await ExpireHolderAsync(holder);
        await ExpectEventAsync("stopped");
        await ExpectEventAsync("started");
        Assert.True((await HolderAsync(Name)).Token > holder.Token);

        await Akka.Cluster.Cluster.Get(system).LeaveAsync();
        await ExpectEventAsync("stopped");
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Shard_runs_only_while_its_process_holds_the_lease()
    {
        const string Name = "app-shard-ledger-0";
        var (system, held) = await JoinWithoutLeaseAsync(Name);
        var region = await ClusterSharding.Get(system).StartAsync(
            "ledger",
            Props.Create(() => new LifecycleActor(_events, _tokens)),
            ClusterShardingSettings.Create(system),
            HashCodeMessageExtractor.Create(1, static _ => "account", static message => message));
        region.Tell("wake up");
        await AssertNothingStartsAsync();

        await held.DisposeAsync();
        await ExpectEventAsync("started");
        var holder = await HolderAsync(Name);

        await ExpireHolderAsync(holder);
        await ExpectEventAsync("stopped");

        // Messages sent while the shard is stopping are lost.
        while (!_events.Reader.TryPeek(out _))
        {
            region.Tell("wake up");
            await Task.Delay(TimeSpan.FromMilliseconds(200));
        }

        await ExpectEventAsync("started");
        Assert.True((await HolderAsync(Name)).Token > holder.Token);
    }

    [Theory]
    [InlineData(0, "none of its ancestors holds a Raft lease")]
    [InlineData(1, null)]
    [InlineData(2, "has acquired 2 leases")]
    public async Task Descendant_gets_a_fencing_token_only_from_exactly_one_lease(int leases, string? refusal)
    {
        var system = _host.Services.GetRequiredService<ActorSystem>();
        var other = system.ActorOf(Props.Create(() => new LeaseUser("other", 1)));
        var user = system.ActorOf(Props.Create(() => new LeaseUser("own", leases)));
        await other.Ask<object>(0, Timeout);

        var response = await user.Ask<object>(3, Timeout);

        if (refusal is null)
        {
            Assert.Equal(Assert.Single((await Coordination.InspectAsync("own-0")).Holders).Token, response);
        }
        else
        {
            Assert.Contains(refusal, Assert.IsType<string>(response), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Health_check_acquires_and_releases_a_lease_for_each_provider()
    {
        var report = await _host.Services.GetRequiredService<HealthCheckService>()
            .CheckHealthAsync(static check => check.Name.StartsWith("raft-lease", StringComparison.Ordinal));

        Assert.Contains("raft-lease raft", report.Entries.Keys);
        Assert.Contains("raft-lease raft-split-brain-resolver", report.Entries.Keys);
        Assert.All(report.Entries, static entry => Assert.Equal("Acquired and released a lease", entry.Value.Description));
    }

    /// <summary>
    /// A quarantined member must stop by itself, because a paused process may resume after the split brain resolver's lease
    /// has become free again.
    /// </summary>
    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Member_that_is_quarantined_by_the_cluster_terminates_itself()
    {
        var (system, _) = await JoinWithoutLeaseAsync("any");
        var cluster = Akka.Cluster.Cluster.Get(system);
        var member = cluster.SelfAddress;

        // The listener reads the cluster's state, which another subscriber updates, possibly after the join has completed.
        await Poll.UntilAsync(() => cluster.State.Members.Count > 0);
        system.EventStream.Publish(new ThisActorSystemQuarantinedEvent(member, Address.Parse("akka.tcp://raft@127.0.0.1:1")));

        // The quarantine listener responds only after it has handled the event for another address, which must not have
        // terminated the system.
        await system.ActorSelection("/user/raft-quarantine-listener").ResolveOne(Timeout);

        system.EventStream.Publish(new ThisActorSystemQuarantinedEvent(member, member));
        await system.WhenTerminated.WaitAsync(Timeout);
    }

    [Fact]
    public async Task Overlapping_health_checks_are_all_healthy()
    {
        var health = _host.Services.GetRequiredService<HealthCheckService>();
        await Coordination.AcquireAsync("ready", Timeout);

        await Parallel.ForAsync(0, 400, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (_, stop) =>
        {
            var report = await health.CheckHealthAsync(static check => check.Name == "raft-lease raft", stop);
            Assert.Equal("Acquired and released a lease", Assert.Single(report.Entries).Value.Description);
        });
    }

    [Fact]
    public void Sharded_daemons_use_the_lease_of_sharding() => Assert.Equal(
        "akka.coordination.lease.raft",
        _host.Services.GetRequiredService<ActorSystem>().Settings.Config
            .GetString("akka.cluster.sharded-daemon-process.sharding.use-lease"));

    /// <summary>Joins the cluster while another owner holds the named lease.</summary>
    private async Task<(ActorSystem System, HeldResource Held)> JoinWithoutLeaseAsync(string name)
    {
        var held = await Coordination.AcquireAsync(name, Timeout);
        Assert.NotNull(held);
        var system = _host.Services.GetRequiredService<ActorSystem>();
        var cluster = Akka.Cluster.Cluster.Get(system);
        await cluster.JoinAsync(cluster.SelfAddress);
        return (system, held);
    }

    /// <summary>
    /// Asserts that no actor starts for two seconds, during which Akka tries to acquire the lease several times.
    /// </summary>
    private async Task AssertNothingStartsAsync()
    {
        await Task.Delay(TimeSpan.FromSeconds(2));
        Assert.False(_events.Reader.TryPeek(out _));
    }

    /// <summary>Returns a lease's holder, and asserts that the actor that has just started got its token.</summary>
    private async Task<Holder> HolderAsync(string name)
    {
        var holder = Assert.Single((await Coordination.InspectAsync(name)).Holders);
        Assert.Equal(holder.Token, await _tokens.Reader.ReadAsync().AsTask().WaitAsync(Timeout));
        return holder;
    }

    /// <summary>
    /// Ends a lease holder's registration in the lock group, as if the holder had been unreachable for too long.
    /// </summary>
    private async Task ExpireHolderAsync(Holder holder) =>
        await _host.Services.GetRequiredService<RaftClient>().ApplyAsync(CoordinationJson.Write(new Leave(holder.Claim.Owner)));

    private async Task ExpectEventAsync(string expected) =>
        Assert.Equal(expected, await _events.Reader.ReadAsync().AsTask().WaitAsync(Timeout));

    /// <summary>Acquires some leases, and responds to a number with the token that a descendant of that depth gets.</summary>
    private sealed class LeaseUser : ReceiveActor
    {
        public LeaseUser(string name, int leases) => ReceiveAsync<int>(async depth =>
        {
            var provider = Akka.Coordination.LeaseProvider.Get(Context.System);
            for (var number = 0; number < leases; number++)
            {
                Assert.True(await provider.GetLease($"{name}-{number}", "akka.coordination.lease.raft", "owner").Acquire());
            }

            if (depth > 0)
            {
                Context.ActorOf(Props.Create(() => new LeaseUser(name, 0))).Forward(depth - 1);
                return;
            }

            try
            {
                Sender.Tell(Context.GetFencingToken());
            }
            catch (InvalidOperationException refusal)
            {
                Sender.Tell(refusal.Message);
            }
        });
    }

    private sealed class LifecycleActor : UntypedActor
    {
        private readonly ChannelWriter<string> _events;

        public LifecycleActor(Channel<string> events, Channel<long> tokens)
        {
            _events = events.Writer;
            tokens.Writer.TryWrite(Context.GetFencingToken());
        }

        protected override void PreStart() => _events.TryWrite("started");

        protected override void PostStop() => _events.TryWrite("stopped");

        protected override void OnReceive(object message)
        {
        }
    }
}
