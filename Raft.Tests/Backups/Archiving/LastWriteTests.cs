using Microsoft.Extensions.Logging;
using Raft.Backups;
using Raft.Hosting;
using Raft.Hosting.Health;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Backups.Archiving.ArchivingCluster;

namespace Raft.Tests.Backups.Archiving;

/// <summary>
/// Tests the acknowledged writes that the archive does not have yet. The last leader's graceful stop must archive them or warn,
/// and a replay of the latest write must include them or fail.
/// </summary>
[Trait("Category", LongTest.Category)]
public sealed class LastWriteTests
{
    private const string StopWarning = "Failed to archive the last writes";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Stop_of_a_leader_that_has_stepped_down_archives_its_writes(bool isElectedInOutage)
    {
        await using var cluster = new ArchivingCluster(3).Start();
        var (leader, repair) = await WriteInOutageAsync(cluster, isElectedInOutage);
        await StopFollowersAsync(cluster, leader);
        repair();

        await cluster.RestartAsync(losesDisks: true);

        Assert.Equal(["a", "b"], await cluster.ReplayAsync(ArchiveTarget.Latest));
    }

    /// <summary>The archiver looks at its server only once per interval, so it may never see a short leadership.</summary>
    [Fact]
    public async Task Stop_archives_the_writes_of_a_term_that_the_archiver_has_missed()
    {
        await using var cluster = new ArchivingCluster(3).Start();
        await cluster.WaitUntilArchivedAsync();
        await cluster.WriteAsync("a");
        await cluster.WaitUntilArchivedAsync();
        cluster.Settings = "backup.archive-interval = 1m";
        await cluster.RestartAsync();
        await WaitAsync(async () => (await cluster.StatusAsync()).Archive?.LastIndex is not null);
        var leader = await FindLeaderAsync(cluster);
        await cluster.LeadAsync((leader + 1) % cluster.Servers.Count);
        await cluster.LeadAsync(leader);
        await cluster.WriteAsync("b");
        await StopFollowersAsync(cluster, cluster.Servers[leader]);

        await cluster.RestartAsync(losesDisks: true);

        Assert.Equal(["a", "b"], await cluster.ReplayAsync(ArchiveTarget.Latest));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task Stop_of_the_last_leader_warns_if_the_store_fails(bool isElectedInOutage, bool hasSteppedDown)
    {
        using var log = new AwaitedLog(StopWarning, Store.WaitTimeout);
        using var loggers = new LoggerFactory([log]);
        await using var cluster = new ArchivingCluster(3) { Loggers = loggers }.Start();
        var (leader, _) = await WriteInOutageAsync(cluster, isElectedInOutage);
        if (hasSteppedDown)
        {
            await StopFollowersAsync(cluster, leader);
        }

        await cluster.StopAsync();

        Assert.Contains(cluster.Folder, await log.NextAsync());
    }

    [UnixFact("Windows cannot delete a file that is open")]
    public async Task Leader_that_has_lost_its_files_archives_its_writes_without_a_stop()
    {
        await using var cluster = new ArchivingCluster().Start();
        var (_, repair) = await WriteInOutageAsync(cluster, isElectedInOutage: false);
        var last = await cluster.WriteAsync("c");
        cluster.DeleteDisk(0);
        await cluster.WaitForProblemAsync(HealthCheckKind.Ready, "last copy");

        repair();

        await WaitAsync(async () => (await cluster.Runtime.Archive.ListPeriodsAsync()).Any(period => period.LastIndex >= last));
    }

    [Fact]
    public async Task Stop_warns_if_the_archive_has_no_base_yet()
    {
        using var log = new AwaitedLog(StopWarning, Store.WaitTimeout);
        using var loggers = new LoggerFactory([log]);
        await using var cluster = new ArchivingCluster { Loggers = loggers };
        cluster.Groups = static raft => raft.AddGroup(Diary, static () => new WithoutSnapshots(), Notebook.Types);
        await cluster.Start().WriteAsync("a");

        await cluster.StopAsync();

        Assert.Contains("base", await log.NextAsync());
    }

    /// <summary>Uploads succeed after a share is unmounted or a bucket is emptied, but no base precedes them.</summary>
    [Fact]
    public async Task Stop_warns_if_the_store_has_just_lost_the_base()
    {
        using var log = new AwaitedLog(StopWarning, Store.WaitTimeout);
        using var loggers = new LoggerFactory([log]);
        await using var cluster = new ArchivingCluster { Loggers = loggers }.Start();
        await cluster.WriteAsync("a");
        await cluster.WaitUntilArchivedAsync();
        Array.ForEach(cluster.Objects("base"), File.Delete);

        await cluster.StopAsync();

        Assert.Contains("has no base", await log.NextAsync());
    }

    [Fact]
    public async Task Flush_timeout_that_would_use_up_the_shutdown_phase_is_refused()
    {
        await using var cluster = new ArchivingCluster { Settings = "backup.archive-flush-timeout = 2m" };

        var refused = Assert.Throws<RaftConfigurationException>(cluster.Start);

        Assert.Contains("before-service-unbind.timeout", refused.Message);
    }

    /// <summary>A remaining server knows that the group serves. A client that reaches none does not know even that.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(0)]
    public async Task Latest_is_refused_without_a_leader_but_its_timeline_can_be_replayed(int remainingServers)
    {
        await using var cluster = new ArchivingCluster(3).Start();
        var (leader, repair) = await WriteInOutageAsync(cluster, isElectedInOutage: false);
        var followers = cluster.Servers.FindAll(server => server != leader);
        await Task.WhenAll(cluster.Servers.Except(followers.Take(remainingServers)).Select(StopAsync));
        repair();
        cluster.ClientTimeout = TimeSpan.FromSeconds(1);
        await using var client = cluster.StartClient();

        var refused = await Assert.ThrowsAsync<BackupException>(() => cluster.ReplayAsync(ArchiveTarget.Latest, client));

        var timeline = Assert.Single(await client.Archive.ListPeriodsAsync()).Timeline;
        Assert.Contains($"--group {Diary} --timeline {timeline}", refused.Message);
        Assert.Contains("a", await cluster.ReplayAsync(new ArchiveTarget { Timeline = timeline }, client));
    }

    /// <summary>While that leader was paused or cut off, the others may have restored the group, and accepted writes.</summary>
    [Fact]
    public async Task Latest_is_refused_if_no_majority_confirms_the_leader_of_a_waiting_group()
    {
        await using var cluster = new ArchivingCluster(3).Start();
        await cluster.WaitUntilArchivedAsync();
        cluster.Settings = "heartbeat-timeout = 4s, election-timeout = 4s, leader-lease-timeout = 4s";
        await cluster.RestartAsync(losesDisks: true);
        await cluster.ReplayAsync(ArchiveTarget.Latest);
        var leader = cluster.Servers[await FindLeaderAsync(cluster)];
        cluster.ClientTimeout = TimeSpan.FromSeconds(3);
        await using var client = cluster.StartClient();
        await client.Archive.ListPeriodsAsync();
        await Task.WhenAll(cluster.Servers.Where(server => server != leader).Select(StopAsync));

        var refused = await Assert.ThrowsAsync<BackupException>(() => cluster.ReplayAsync(ArchiveTarget.Latest, client));

        Assert.Contains("no leader has confirmed", refused.Message);
    }

    /// <summary>Archives the note "a", breaks the store, and writes "b". Returns the leader, and the store's repair.</summary>
    private static async Task<(RaftRuntime Leader, Action Repair)> WriteInOutageAsync(
        ArchivingCluster cluster, bool isElectedInOutage)
    {
        await cluster.WaitUntilArchivedAsync();
        await cluster.WriteAsync("a");
        await cluster.WaitUntilArchivedAsync();
        var leader = await FindLeaderAsync(cluster);
        var repair = cluster.BreakStore();
        if (isElectedInOutage)
        {
            leader = (leader + 1) % cluster.Servers.Count;
            await cluster.LeadAsync(leader);
        }

        await cluster.WriteAsync("b");
        return (cluster.Servers[leader], repair);
    }

    private static async Task<int> FindLeaderAsync(ArchivingCluster cluster)
    {
        // A majority may have elected its leader while another server still recovers.
        foreach (var server in cluster.Servers)
        {
            await WaitAsync(async () => await server.GetServer(Diary).Ask(new GetStatus()) is RaftStatus);
        }

        // A restarted group may be between two leaders.
        return await Poll.ReadUntilAsync(
            async () => Array.FindIndex(
                await Task.WhenAll(cluster.Servers.Select(StatusOfAsync)), static status => status.Role == RaftRole.Leader),
            static leader => leader >= 0);
    }

    private static async Task StopFollowersAsync(ArchivingCluster cluster, RaftRuntime leader)
    {
        await Task.WhenAll(cluster.Servers.Where(server => server != leader).Select(StopAsync));
        await WaitAsync(async () => (await StatusOfAsync(leader)).Role != RaftRole.Leader);
    }

    private static Task<RaftStatus> StatusOfAsync(RaftRuntime server) => server.GetServer(Diary).Ask<RaftStatus>(new GetStatus());

    private static Task StopAsync(RaftRuntime server) => server.DisposeAsync().AsTask();

    private sealed class WithoutSnapshots : IStateMachine
    {
        public object? Apply(in Command command) => null;

        public object? Query(object query) => null;

        public IStateMachineSnapshot TakeSnapshot() => throw new IOException("no snapshot today");

        public IStateMachineRestore BeginRestore() => new Notebook().BeginRestore();
    }
}
