using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Api.Settings;

/// <summary>Tests reloading settings on running nodes (hashicorp/raft's ReloadConfig tests).</summary>
public sealed class ReloadTests(ITestOutputHelper output) : GroupTest(output)
{
    private static readonly TimeSpan Forever = TimeSpan.FromHours(1);

    private protected override RaftSettings SettingsOf(int number, int size) => base.SettingsOf(number, size) with
    {
        Snapshots = new SnapshotSettings { Plugin = $"test-snapshots.n{number}", Interval = Forever },
    };

    /// <summary>Corresponds to hashicorp/raft's TestRaft_ReloadConfig.</summary>
    [Fact]
    public async Task Reloaded_snapshot_thresholds_apply_immediately_and_survive_a_node_restart()
    {
        StartGroup(1);
        var server = await Leader();
        for (var i = 0; i < 5; i++)
        {
            await Apply(server, $"a{i}");
        }

        Assert.Equal(0, (await StatusOf(server)).Snapshot.Index);
        var reloaded = await Ask<SettingsReloaded>(
            server,
            new ReloadSettings
            {
                SnapshotInterval = TimeSpan.FromMilliseconds(100),
                SnapshotThresholdEntries = 3,
                TrailingEntries = 1,
            });
        Assert.Equal(
            (TimeSpan.FromMilliseconds(100), 3L, 1L, server.Settings.HeartbeatTimeout),
            (reloaded.InForce.SnapshotInterval!.Value,
                reloaded.InForce.SnapshotThresholdEntries!.Value,
                reloaded.InForce.TrailingEntries!.Value,
                reloaded.InForce.HeartbeatTimeout!.Value));
        await Eventually(async () =>
        {
            var status = await StatusOf(server);
            Assert.True(status.Snapshot.Index >= 5, status.ToString());
            Assert.Equal(status.Snapshot.Index, status.FirstLogIndex);
        });

        // The node keeps the reloaded settings when it restarts after a journal failure.
        server.Journal.Break(JournalFault.Fail);
        Assert.IsType<StorageFailed>(await Ask<object>(server, new Apply(Bytes("lost"))));
        server.Journal.Heal();
        await Leader();
        Assert.Equal(reloaded.InForce, (await Ask<SettingsReloaded>(server, new ReloadSettings())).InForce);
        var before = (await StatusOf(server)).Snapshot.Index;
        for (var i = 0; i < 5; i++)
        {
            await Apply(server, $"b{i}");
        }

        await Eventually(async () => Assert.True((await StatusOf(server)).Snapshot.Index > before));
    }

    /// <summary>Corresponds to hashicorp/raft's TestRaft_ReloadConfigValidates.</summary>
    [Fact]
    public async Task Invalid_reload_is_rejected_as_a_whole_and_names_the_setting()
    {
        StartGroup(1);
        var server = await Leader();
        var before = (await Ask<SettingsReloaded>(server, new ReloadSettings())).InForce;
        foreach (var (invalid, setting) in new (ReloadSettings Settings, string Named)[]
        {
            (new() { ElectionTimeout = TimeSpan.FromMilliseconds(1), TrailingEntries = 7 }, "raft.election-timeout"),
            (new() { HeartbeatTimeout = TimeSpan.FromMilliseconds(9), LeaderLeaseTimeout = TimeSpan.FromMilliseconds(9) },
                "raft.heartbeat-timeout"),
            (new() { LeaderLeaseTimeout = TimeSpan.FromSeconds(60), SnapshotThresholdEntries = 7 }, "raft.leader-lease-timeout"),
            (new() { HeartbeatTimeout = TimeSpan.FromDays(2), ElectionTimeout = TimeSpan.MaxValue }, "raft.election-timeout"),
            (new() { SnapshotInterval = TimeSpan.Zero }, "raft.snapshots.interval"),
            (new() { SnapshotInterval = TimeSpan.MaxValue }, "raft.snapshots.interval"),
            (new() { SnapshotThresholdEntries = 0, TrailingEntries = 7 }, "raft.snapshots.threshold-entries"),
            (new() { SnapshotThresholdBytes = -1 }, "raft.snapshots.threshold-bytes"),
            (new() { TrailingEntries = -1 }, "raft.snapshots.trailing-entries"),
            (new() { TrailingBytes = long.MinValue }, "raft.snapshots.trailing-bytes"),
        })
        {
            var refused = Assert.IsType<InvalidRequest>(await Ask<object>(server, invalid));
            Assert.Contains(setting, refused.Reason, StringComparison.Ordinal);
            Assert.Equal(RaftOutcome.NotDone, refused.Outcome);
        }

        Assert.Equal(before, (await Ask<SettingsReloaded>(server, new ReloadSettings())).InForce);
        await Apply(server, "a");
    }

    /// <summary>Corresponds to hashicorp/raft's TestRaft_runFollower_ReloadTimeoutConfigs.</summary>
    [Fact]
    public async Task Follower_starts_an_election_when_its_long_timeouts_are_shortened()
    {
        var settings = WithTimeouts(SettingsOf(1, 1), Forever);
        StartServer(settings with { InitialConfiguration = ConfigurationOf(2) });
        StartServer(WithTimeouts(SettingsOf(2, 2), Forever));
        await Apply(await Leader(), "before");

        // Without pre-votes, a restarted server waits for its timeout.
        await StopAsync(this[1]);
        StartServer(settings with { InitialConfiguration = ConfigurationOf(2), PreVote = false });
        await StopAsync(this[2]);
        StartServer(WithTimeouts(SettingsOf(2, 2), Forever) with { PreVote = false });
        await Eventually(async () => Assert.All(
            await Task.WhenAll(Servers.Select(StatusOf)), static status => Assert.Equal(RaftRole.Follower, status.Role)));

        // The other server keeps its one-hour timeouts and only votes.
        await Ask<SettingsReloaded>(this[1], ShortTimeouts());
        await Eventually(async () => Assert.Equal(RaftRole.Leader, (await StatusOf(this[1])).Role));
        Assert.Equal(RaftRole.Follower, (await StatusOf(this[2])).Role);
        await Apply(this[1], "a");
    }

    [Fact]
    public async Task Leader_with_reloaded_timeouts_uses_the_new_heartbeat_interval_and_stays_leader()
    {
        StartGroup(3);
        var leader = await Leader();
        var term = (await StatusOf(leader)).Term;
        foreach (var server in Servers)
        {
            await Ask<SettingsReloaded>(
                server,
                new ReloadSettings { HeartbeatTimeout = TimeSpan.FromSeconds(2), ElectionTimeout = TimeSpan.FromSeconds(2) });
        }

        // Only the leader returns to short timeouts, so it sends heartbeats more often than the followers need.
        await Apply(leader, "a");
        await Ask<SettingsReloaded>(leader, ShortTimeouts());
        Network.Records = static message => message is Heartbeat;
        await Eventually(() =>
        {
            Assert.True(Network.Delivered.Count >= 20);
            return Task.CompletedTask;
        });
        Assert.Equal((RaftRole.Leader, term), ((await StatusOf(leader)).Role, (await StatusOf(leader)).Term));
        await AwaitConvergence();
    }

    private ReloadSettings ShortTimeouts() => new()
    {
        HeartbeatTimeout = TimeSpan.FromMilliseconds(700),
        ElectionTimeout = TimeSpan.FromMilliseconds(700),
        LeaderLeaseTimeout = TimeSpan.FromMilliseconds(700),
    };

    private static RaftSettings WithTimeouts(RaftSettings settings, TimeSpan timeout) =>
        settings with { HeartbeatTimeout = timeout, ElectionTimeout = timeout, LeaderLeaseTimeout = timeout };
}
