using System.Collections.Concurrent;
using Raft.Actors.Node;
using Raft.Actors.StateMachine.Replica;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.StateMachine.Verifying;

/// <summary>The base class for tests of groups whose replicas run a <see cref="BalanceMachine"/>.</summary>
public abstract class IntegrityTest(ITestOutputHelper output, TestTime time = TestTime.Virtual)
    : GroupTest(output, time), IAsyncLifetime
{
    private readonly TemporaryDirectory _directory = new();
    private readonly ConcurrentDictionary<ServerId, BalanceMachineBuild> _builds = [];

    private protected IntegritySettings Integrity { get; set; } = new()
    {
        CheckInterval = TimeSpan.FromSeconds(1),
        CheckDelay = TimeSpan.FromMilliseconds(200),
        ScrubInterval = TimeSpan.Zero,
    };

    protected int TrailingEntries { get; set; } = 1000;

    protected ConcurrentDictionary<ServerId, long> FreeBytes { get; } = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(Servers.Select(StopAsync));
        _directory.Dispose();
    }

    private protected override RaftSettings SettingsOf(int number, int size) => base.SettingsOf(number, size) with
    {
        Snapshots = new SnapshotSettings { Plugin = $"test-snapshots.n{number}", TrailingEntries = TrailingEntries },
        Integrity = Integrity,
    };

    protected override IStateMachine StateMachineOf(ServerId server, ConcurrentQueue<string> applied) =>
        new BalanceMachine(BuildOf(server));

    private protected override RaftEnvironment Customize(RaftEnvironment environment) => environment with
    {
        Files = new ReplicaFiles(PathOf(environment.Settings.ServerId)),
        MeasureDisk = () => (FreeBytes.GetValueOrDefault(environment.Settings.ServerId, 1L << 40), 1L << 40),
        StateDirectory = () => Directory.CreateDirectory(PathOf(environment.Settings.ServerId, "state")).FullName,
    };

    private protected BalanceMachineBuild BuildOf(ServerId server) =>
        _builds.GetOrAdd(server, static _ => new BalanceMachineBuild());

    protected string PathOf(ServerId server, params string[] names) => Path.Combine([_directory[server.Value], .. names]);

    protected async Task<(TestServer Leader, TestServer Follower, TestServer Other)> StartThree()
    {
        StartGroup(3);
        var leader = await Leader();
        var followers = Servers.Remove(leader);
        return (leader, followers[0], followers[1]);
    }

    /// <summary>Makes the given servers diverge by applying one command while each charges a different fee.</summary>
    protected async Task Diverge(params TestServer[] servers)
    {
        for (var i = 0; i < servers.Length; i++)
        {
            BuildOf(servers[i].Id).Fee = i + 1;
        }

        var applied = await Apply(await Leader(), "pay");
        foreach (var server in Servers)
        {
            await AwaitStatus(server, status => status.LastApplied >= applied.Index || status.Integrity.IsIsolated);
            BuildOf(server.Id).Fee = 0;
        }
    }

    /// <summary>Stops servers, and then starts them all with a build that charges a fee.</summary>
    protected async Task Deploy(long fee, bool isGraceful, params ServerId[] servers)
    {
        var size = Servers.Length;
        foreach (var server in servers.Select(id => this[NumberOf(id)]))
        {
            if (isGraceful)
            {
                await Ask<ShutdownComplete>(server, new Shutdown());
            }

            await StopAsync(server);
        }

        foreach (var server in servers)
        {
            BuildOf(server).Fee = fee;
            StartServer(SettingsOf(NumberOf(server), size));
        }
    }

    protected async Task<RaftStatus> AwaitStatus(TestServer server, Func<RaftStatus, bool> condition)
    {
        RaftStatus? status = null;
        await Eventually(async () =>
        {
            status = Assert.IsType<RaftStatus>(await Ask<object>(server, new GetStatus()));
            Assert.True(condition(status), $"{status}");
        });
        return status!;
    }

    /// <summary>Waits until every server returns this balance and a consistency check has found all replicas equal.</summary>
    protected async Task AwaitConsistent(long balance)
    {
        foreach (var server in Servers)
        {
            await AwaitStatus(server, static status => status.Integrity is { Problem: null, LastCheck: { } check }
                && check.Replicas.All(static replica => replica is { Outcome: ReplicaOutcome.Agrees, IsCopy: false }));
            await Eventually(async () => Assert.Equal(balance, Assert.IsType<ReadResult>(await ReadStale(server)).Result));
        }
    }

    protected Task<object> ReadStale(TestServer server) => Ask<object>(server, new Read(Bytes("?"), ReadConsistency.Stale));
}
