using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Raft.Backups;
using Raft.Hosting;
using Raft.Hosting.Health;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Backups.Archiving.ArchivingCluster;

namespace Raft.Tests.Backups.Archiving;

/// <summary>Tests in real servers what the archive reports if its store loses objects, or keeps expired ones.</summary>
[Trait("Category", LongTest.Category)]
public sealed class ArchiveLossTests
{
    private const string Lost = "has lost restore points";

    [Theory]
    [InlineData("old base", false)]
    [InlineData("old segment", false)]
    [InlineData("old segment", true)]
    [InlineData("truncated base", false)]
    [InlineData("truncated base", true)]
    [InlineData("truncated segment", false)]
    [InlineData("truncated segment", true)]
    [InlineData("timeline", false)]
    [InlineData("group", false)]
    [InlineData("group", true)]
    public async Task Lost_restore_points_are_reported_and_no_longer_offered(string victim, bool isStopped)
    {
        using var log = new AwaitedLog(Lost, Store.WaitTimeout);
        using var loggers = new LoggerFactory([log]);
        await using var cluster = new ArchivingCluster { Loggers = loggers }.Start();
        var segment = await WriteTwoBasesAsync(cluster);
        var before = (await cluster.StatusAsync()).Archive!;
        var oldBase = cluster.Objects("base")[0];
        var group = Path.Combine(cluster.Folder, "archive", Diary);
        await (isStopped ? cluster.StopAsync() : Task.CompletedTask);

        Action lose = victim switch
        {
            "old base" => () => File.Delete(oldBase),
            "old segment" => () => File.Delete(segment),
            "truncated base" => () => File.WriteAllText(oldBase, "cut"),
            "truncated segment" => () => File.WriteAllText(segment, "cut"),
            "timeline" => () => MoveAway(cluster, Path.Combine(group, before.Timeline!)),
            _ => () => MoveAway(cluster, group),
        };
        lose();
        await (isStopped ? cluster.Start().WriteAsync("c") : (Task)cluster.CheckAsync());

        Assert.Contains(before.Timeline!, await log.NextAsync());
        await RequireLossAsync(cluster, before);
        await cluster.RestartAsync();
        await RequireLossAsync(cluster, before);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Vanished_store_is_reported_without_a_check_and_stays_away_until_it_is_created(bool isStopped)
    {
        await using var cluster = new ArchivingCluster().Start();
        await WriteTwoBasesAsync(cluster);
        var before = (await cluster.StatusAsync()).Archive!;

        await (isStopped ? cluster.StopAsync() : Task.CompletedTask);
        MoveAway(cluster, cluster.Folder);
        await (isStopped ? cluster.Start() : cluster).WriteAsync("c");

        await cluster.WaitForProblemAsync(HealthCheckKind.Archive, "has vanished");
        var status = (await cluster.StatusAsync()).Archive!;
        Assert.True(isStopped || status.Loss!.Contains(Lost, StringComparison.Ordinal), status.Loss);
        Assert.Null(status.RestorableFrom);
        Assert.False(Directory.Exists(cluster.Folder));
        Directory.CreateDirectory(cluster.Folder);
        await RequireLossAsync(cluster, before);
        Assert.Equal(["a", "b", "c"], await cluster.ReplayAsync(ArchiveTarget.Latest));
    }

    [Theory]
    [InlineData("store", false)]
    [InlineData("store", true)]
    [InlineData("segment", false)]
    [InlineData("segment", true)]
    [InlineData("truncated segment", false)]
    public async Task Loss_ends_once_its_objects_are_back(string victim, bool restarts)
    {
        await using var cluster = new ArchivingCluster().Start();
        var segment = await WriteTwoBasesAsync(cluster);
        var before = (await cluster.StatusAsync()).Archive!;
        var (path, away) = (victim == "store" ? cluster.Folder : segment, cluster.DiskOf("removed"));
        Directory.Move(path, away);
        if (victim == "truncated segment")
        {
            await File.WriteAllTextAsync(path, "cut");
        }

        await cluster.WriteAsync("c");
        await CheckUntilAsync(cluster, static archive => archive.Loss is not null);
        await (restarts ? cluster.RestartAsync() : Task.CompletedTask);
        Action putBack = victim == "store" ? () => Directory.Move(away, path) : () => File.Move(away, path, overwrite: true);
        putBack();

        await CheckUntilAsync(cluster, archive => archive.Loss is null && archive.RestorableFrom == before.RestorableFrom);
    }

    [Fact]
    public async Task New_leader_reports_what_the_store_has_lost_since_its_predecessors_check()
    {
        await using var cluster = new ArchivingCluster(2).Start();
        await cluster.WaitUntilArchivedAsync();
        await cluster.LeadAsync(1);
        var segment = await WriteTwoBasesAsync(cluster);
        var before = (await cluster.StatusAsync()).Archive!;

        File.Delete(segment);
        await cluster.LeadAsync(0);

        await RequireLossAsync(cluster, before);
    }

    [Fact]
    public async Task Deleted_timeline_of_a_predecessor_is_reported()
    {
        await using var cluster = new ArchivingCluster().Start();
        var old = await cluster.FindTimelineAsync();
        await cluster.RestartAsync(losesDisks: true);
        await cluster.WaitForProblemAsync(HealthCheckKind.Ready, "predecessor.");
        await cluster.Runtime.InitializeAsync(new() { IgnoreArchive = true, Force = true });
        await cluster.WaitUntilArchivedAsync();

        MoveAway(cluster, Path.Combine(cluster.Folder, "archive", Diary, old));
        await cluster.CheckAsync();

        await Poll.UntilPassedAsync(async () => Assert.Contains(old, (await cluster.StatusAsync()).Archive!.Loss));
        Directory.Move(cluster.DiskOf("removed"), Path.Combine(cluster.Folder, "archive", Diary, old));
        await CheckUntilAsync(cluster, static archive => archive.Loss is null);
    }

    [Fact]
    public async Task Store_that_refuses_deletions_stays_healthy_and_serves_no_base_more_than_twice()
    {
        var opened = new ConcurrentQueue<string>();
        var refusals = 0;
        await using var cluster = new ArchivingCluster { Settings = "backup { interval = 1s, keep = 1 }" };
        cluster.OnOpen = opened.Enqueue;
        cluster.IsLocked = _ => Interlocked.Increment(ref refusals) > 0;
        await cluster.Start().WaitUntilArchivedAsync();

        await WaitAsync(async () =>
        {
            Assert.Null((await cluster.StatusAsync()).Archive!.Failure);
            return Volatile.Read(ref refusals) >= 4;
        });

        var downloads = opened.Where(static key => key.EndsWith(".base", StringComparison.Ordinal)).CountBy(static key => key);
        Assert.InRange(downloads.Max(static download => download.Value), 1, 2);
        Assert.Contains("expired objects are kept", (await cluster.StatusAsync()).Archive!.RetentionProblem);

        // The lock of the first objects ends, while that of the later bases goes on.
        string[] released = [.. cluster.Objects("base").Take(2), cluster.Objects("log")[0]];
        cluster.IsLocked = key => key.EndsWith(".base", StringComparison.Ordinal)
            && !released.Any(path => Path.GetFileName(path) == Path.GetFileName(key));
        await WaitAsync(() => Task.FromResult(!released.Any(File.Exists)));
        cluster.IsLocked = static _ => false;
        await WaitAsync(async () => (await cluster.StatusAsync()).Archive!.RetentionProblem is null);
        Assert.Null((await cluster.StatusAsync()).Archive!.Loss);
    }

    private static Task CheckUntilAsync(ArchivingCluster cluster, Func<ArchiveStatus, bool> condition) => WaitAsync(async () =>
    {
        await cluster.CheckAsync();
        return condition((await cluster.StatusAsync()).Archive!);
    });

    /// <summary>Removes a folder at once, which a recursive deletion beside a running archiver would not.</summary>
    private static void MoveAway(ArchivingCluster cluster, string folder) => Directory.Move(folder, cluster.DiskOf("removed"));

    /// <summary>Writes "a", a second base and "b", and returns the path of a segment that only the first base needs.</summary>
    private static async Task<string> WriteTwoBasesAsync(ArchivingCluster cluster)
    {
        await cluster.WaitUntilArchivedAsync();
        await cluster.WriteAsync("a");
        await cluster.WaitUntilArchivedAsync();
        var segment = cluster.Objects("log")[^1];
        await cluster.WaitUntilArchivedAsync();
        await cluster.Runtime.Archive.WriteBasesAsync();
        await cluster.WriteAsync("b");
        await cluster.WaitUntilArchivedAsync();
        Assert.Null((await cluster.StatusAsync()).Archive!.Loss);
        return segment;
    }

    private static async Task RequireLossAsync(ArchivingCluster cluster, ArchiveStatus before)
    {
        await cluster.Client.RequestAsync<Applied>(new ApplyBarrier());
        await WaitAsync(async () => (await cluster.StatusAsync()).Archive!.Loss is not null);
        await cluster.WaitUntilArchivedAsync();
        Assert.True((await cluster.StatusAsync()).Archive!.RestorableFrom > before.RestorableFrom);
        var periods = await cluster.Runtime.Archive.ListPeriodsAsync([Diary]);
        Assert.True(periods.Last(static period => period.IsCurrent).From > before.RestorableFrom);
        var health = await ClusterHealth.SurveyAsync(cluster.Runtime.ActorSystem, Diary, Store.WaitTimeout, default);
        Assert.NotEqual(ClusterHealth.Healthy, health.State);
        Assert.Contains(Lost, health.Verdict);
    }
}
