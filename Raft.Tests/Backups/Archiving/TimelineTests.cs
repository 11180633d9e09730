using Raft.Backups;
using Raft.Hosting;
using Raft.Hosting.Health;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Backups.Archiving.ArchivingCluster;

namespace Raft.Tests.Backups.Archiving;

/// <summary>Tests in real servers that a second history or a broken object is reported, and that nobody guesses.</summary>
[Trait("Category", LongTest.Category)]
public sealed class TimelineTests
{
    private const string Rival = "another open timeline";

    [Fact]
    public async Task Rolled_back_volumes_are_reported_and_no_history_is_restored_until_an_operator_has_chosen()
    {
        await using var cluster = new ArchivingCluster().Start();
        var abandoned = await RollBackAsync(cluster);

        Assert.Contains(abandoned, await cluster.WaitForProblemAsync(HealthCheckKind.Archive, Rival));
        Assert.Equal(["shared", "after"], await cluster.ReplayAsync(ArchiveTarget.Latest));
        await cluster.RestartAsync(losesDisks: true);
        var refused = await Assert.ThrowsAsync<BackupException>(() => cluster.ReplayAsync(ArchiveTarget.Latest));

        Assert.Contains("several open timelines", refused.Message);
        Assert.Equal(["shared", "lost"], await cluster.ReplayAsync(new ArchiveTarget { Timeline = abandoned }));
        await cluster.Runtime.Archive.CloseTimelineAsync(null, abandoned);
        Assert.Equal(["shared", "after"], await cluster.ReplayAsync(ArchiveTarget.Latest));
    }

    [Fact]
    public async Task Closing_the_other_timeline_restores_health_but_the_groups_own_cannot_be_closed()
    {
        await using var cluster = new ArchivingCluster().Start();
        var abandoned = await RollBackAsync(cluster);
        await cluster.WaitForProblemAsync(HealthCheckKind.Archive, Rival);
        var archive = cluster.Runtime.Archive;
        var own = (await cluster.StatusAsync()).Archive!.Timeline!;

        var refused = await Assert.ThrowsAsync<BackupException>(() => archive.CloseTimelineAsync(null, own));
        await archive.CloseTimelineAsync(null, abandoned);

        Assert.Contains("the running group's own", refused.Message);
        await cluster.WaitUntilArchivedAsync();
        var periods = await archive.ListPeriodsAsync();
        Assert.Equal([(false, false), (true, true)], periods.Select(static one => (one.IsCurrent, one.IsOpen)));
    }

    [Fact]
    public async Task Cluster_that_has_started_empty_beside_a_running_one_is_reported_by_both()
    {
        await using var production = new ArchivingCluster().Start();
        await production.WriteAsync("real");
        await production.WaitUntilArchivedAsync();
        await using var staging = new ArchivingCluster { FolderOf = _ => production.Folder }.Start();
        await staging.Runtime.InitializeAsync(new() { IgnoreArchive = true, Force = true });
        await staging.WriteAsync("test");
        await staging.ReplayAsync(ArchiveTarget.Latest);

        await production.WriteAsync("more");

        Assert.Equal(["real", "more"], await production.ReplayAsync(ArchiveTarget.Latest));
        foreach (var cluster in (ArchivingCluster[])[production, staging])
        {
            await WaitAsync(async () => (await cluster.CheckAsync())?.Contains(Rival) == true);
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData("snapshots.restore-on-start = off")]
    public async Task Idle_cluster_reopens_its_timeline_once_it_sees_that_of_a_rehearsal(string settings)
    {
        await using var production = new ArchivingCluster { Settings = settings }.Start();
        var own = await production.FindTimelineAsync();
        await production.WaitUntilArchivedAsync();
        await using var rehearsal = new ArchivingCluster { Settings = settings, FolderOf = _ => production.Folder }.Start();
        await rehearsal.WaitForProblemAsync(HealthCheckKind.Ready, "predecessor.");
        await rehearsal.Runtime.InitializeAsync(new() { IgnoreArchive = true, Force = true });
        await rehearsal.FindTimelineAsync();

        await production.CheckAsync();

        // An idle group's own entry would come after two minutes.
        var archive = production.Runtime.Archive;
        await Poll.ReadUntilAsync(
            () => archive.ListPeriodsAsync(), periods => periods.Any(period => period.Timeline == own && period.IsOpen),
            TimeSpan.FromMinutes(1));
    }

    [Fact]
    public async Task Restore_into_a_new_cluster_closes_the_lost_clusters_timeline()
    {
        await using var cluster = new ArchivingCluster().Start();
        foreach (var key in (string[])["a", "b"])
        {
            await cluster.WriteAsync(key);
            await cluster.WaitUntilArchivedAsync();
            await cluster.RestartAsync(losesDisks: true);
            await cluster.WaitForProblemAsync(HealthCheckKind.Ready, "predecessor.");
            var lost = (await cluster.Runtime.Archive.ListPeriodsAsync())[^1].Timeline;
            await cluster.RestoreAsync(ArchiveTarget.Latest with { Timeline = lost });
        }

        await cluster.WaitUntilArchivedAsync();
        Assert.Equal(["a", "b"], await cluster.ReplayAsync(ArchiveTarget.Latest));
        var old = new ArchiveTarget { Time = (await cluster.Runtime.Archive.ListPeriodsAsync())[0].To };
        await Assert.ThrowsAsync<BackupException>(
            () => cluster.Runtime.Archive.ListCommandsAsync(null, old, TimeSpan.FromHours(1)));
        Assert.Equal([false, false, true], (await cluster.Runtime.Archive.ListPeriodsAsync()).Select(static one => one.IsOpen));
    }

    [Fact]
    public async Task Segment_that_a_replay_finds_damaged_gets_a_new_base_after_it()
    {
        await using var cluster = new ArchivingCluster();
        await cluster.Start().WaitUntilArchivedAsync();
        await cluster.WriteAsync("a");
        await cluster.ReplayAsync(ArchiveTarget.Latest);
        await cluster.WaitUntilArchivedAsync();
        await File.WriteAllTextAsync(cluster.Objects("log")[^1], "damaged");

        // The leader may find the damage first.
        await Record.ExceptionAsync(() => cluster.ReplayAsync(ArchiveTarget.Latest));

        await cluster.WaitUntilArchivedAsync();
        Assert.Equal(2, cluster.Objects("base").Length);
        Assert.Equal(["a"], await cluster.ReplayAsync(ArchiveTarget.Latest));
    }

    [Fact]
    public async Task Erasure_leaves_no_gap_although_the_archiver_is_not_due()
    {
        await using var cluster = new ArchivingCluster { Settings = "backup.archive-interval = 1m" }.Start();
        await cluster.ReplayAsync(ArchiveTarget.Latest with { Timeline = await cluster.FindTimelineAsync() });
        var index = await cluster.WriteAsync("a");
        await cluster.WriteAsync("b");

        await cluster.Runtime.Backups.EraseDeletedAsync();

        await cluster.WriteAsync("c");
        Assert.Equal(["a", "b", "c"], await cluster.ReplayAsync(ArchiveTarget.Latest));
        Assert.Equal(["a"], await cluster.ReplayAsync(new ArchiveTarget { Index = index }));
        Assert.Single(await cluster.Runtime.Archive.ListPeriodsAsync());
    }

    [Fact]
    public async Task Base_is_an_ordinary_backup()
    {
        await using var cluster = new ArchivingCluster().Start();
        await cluster.WriteAsync("a");
        var path = Assert.Single(await cluster.Runtime.Archive.WriteBasesAsync());
        await cluster.WriteAsync("b");
        await using var file = File.OpenRead(path);

        await cluster.Runtime.Backups.RestoreAsync(file);

        var read = await cluster.Client.ReadAsync((object)new ReadNotes());
        Assert.Equal("a", Assert.Single(((Notes)read.Result!).Keys));
    }

    [Fact]
    public async Task Group_whose_log_cannot_be_replayed_gets_bases()
    {
        await using var cluster = new ArchivingCluster { Settings = "snapshots.restore-on-start = off" }.Start();
        await cluster.WriteAsync("a");

        await cluster.Runtime.Archive.WriteBasesAsync();

        Assert.Empty(cluster.Objects("log"));
        await WaitAsync(async () => await cluster.FindProblemAsync(HealthCheckKind.Archive) is null);
        Assert.Equal(["a"], await cluster.ReplayAsync(ArchiveTarget.Latest));
    }

    /// <summary>Writes "shared" and "lost", rolls the second back, and writes "after". Returns the first timeline.</summary>
    private static async Task<string> RollBackAsync(ArchivingCluster cluster)
    {
        await cluster.WriteAsync("shared");
        await cluster.WaitUntilArchivedAsync();
        var rollBack = await cluster.CopyDisksAsync();
        await cluster.WriteAsync("lost");
        await cluster.WaitUntilArchivedAsync();
        var timeline = await cluster.FindTimelineAsync();
        await rollBack();
        await cluster.WriteAsync("after");
        return timeline;
    }
}
