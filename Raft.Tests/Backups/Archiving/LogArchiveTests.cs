using Raft.Actors.Common.Dispatch;
using Raft.Backups;
using Raft.Hosting;
using Raft.Hosting.Health;
using Raft.Persistence;
using Raft.Persistence.Messages;
using Raft.Tests.Backups.Stores;
using Raft.Tests.Documentation;
using Raft.Tests.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Persistence.Store;
using static Raft.Tests.Backups.Archiving.ArchivingCluster;

namespace Raft.Tests.Backups.Archiving;

/// <summary>Tests the log archive in real servers with a folder. The simulation and the process tests add faults.</summary>
[Trait("Category", LongTest.Category)]
public sealed class LogArchiveTests
{
    private const string ShortLog = "snapshots { trailing-entries = 0, trailing-bytes = 1KiB, threshold-bytes = 16KiB }";

    [Fact]
    public async Task Every_index_and_time_restores_the_notes_up_to_it_across_leaders_snapshots_and_bases()
    {
        await using var cluster = new ArchivingCluster(3) { Settings = "snapshots.trailing-entries = 0, backup.interval = 2s" };
        await cluster.Start().WaitUntilArchivedAsync();
        var random = new Random(108);
        var written = new List<(long Index, DateTimeOffset Before, string Key)>();
        for (var number = 0; number < 40; number++)
        {
            await Task.Delay(random.Next(5, 150));
            var before = DateTimeOffset.UtcNow.AddMilliseconds(-3);
            written.Add((await cluster.WriteAsync($"k{number}"), before, $"k{number}"));
            if (number % 13 == 6)
            {
                await Task.WhenAll(cluster.Servers.Select(static one => one.GetServer(Diary).Ask<object>(new TakeSnapshot())));
                await cluster.Client.RequestAsync<LeadershipTransferred>(new TransferLeadership(default));
            }
        }

        await cluster.WaitUntilArchivedAsync();

        var period = Assert.Single(await cluster.Runtime.Archive.ListPeriodsAsync());
        Assert.True(cluster.Objects("base").Length > 1);
        for (var index = period.FirstIndex; index <= written[^1].Index; index++)
        {
            Assert.Equal(
                written.Where(one => one.Index <= index).Select(static one => one.Key),
                await cluster.ReplayAsync(new ArchiveTarget { Index = index }));
        }

        foreach (var (position, note) in written.Index())
        {
            Assert.Equal(position, (await cluster.ReplayAsync(new ArchiveTarget { Time = note.Before })).Count);
        }
    }

    [Fact]
    public async Task Latest_in_a_running_cluster_has_every_acknowledged_write_also_in_a_client()
    {
        await using var cluster = new ArchivingCluster { Settings = "backup.archive-interval = 2s" }.Start();
        await using var client = cluster.StartClient();

        await cluster.WriteAsync("a");
        Assert.Equal(["a"], await cluster.ReplayAsync(ArchiveTarget.Latest));
        await cluster.WriteAsync("b");
        Assert.Equal(["a", "b"], await cluster.ReplayAsync(new ArchiveTarget { Time = DateTimeOffset.UtcNow }, client));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Graceful_stop_archives_a_write_that_the_node_does_not_know_as_applied_yet(bool startsWithActorSystem)
    {
        using var mayReport = new ManualResetEventSlim();
        await using var cluster = new ArchivingCluster { Settings = "backup.archive-interval = 2s" };
        await cluster.Start().WaitUntilArchivedAsync();
        var segments = cluster.Objects("log").Length;
        await cluster.WriteAsync("a");

        // The state machine's thread delivers the response, and reports to the node only afterwards.
        var acknowledged = new TaskCompletionSource<object>(TaskCreationOptions.RunContinuationsAsynchronously);
        var slowClient = new WrappingRef(cluster.Runtime.ActorSystem.DeadLetters, "slow", response =>
        {
            acknowledged.SetResult(response);
            return mayReport.Wait(Store.WaitTimeout);
        });
        cluster.Runtime.GetServer(Diary).Tell(new Apply(new Note("b")), slowClient);
        Assert.IsType<Applied>(await acknowledged.Task);

        // The node learns of "b" only after the stop has archived "a".
        var stop = startsWithActorSystem
            ? CoordinatedShutdown.Get(cluster.Runtime.ActorSystem).Run(CoordinatedShutdown.ClrExitReason.Instance)
            : cluster.StopAsync();
        await WaitAsync(() => Task.FromResult(cluster.Objects("log").Length > segments));
        mayReport.Set();
        await stop;
        await cluster.RestartAsync(losesDisks: true);

        Assert.Equal(["a", "b"], await cluster.ReplayAsync(ArchiveTarget.Latest));
    }

    [Fact]
    public async Task New_cluster_waits_until_every_kind_of_state_is_restored_and_then_issues_higher_tokens()
    {
        await using var cluster = new ArchivingCluster();
        cluster.Settings = "backup.except-groups = cache";
        cluster.Groups = static raft =>
            Store.AddTo(raft.AddGroup("shelf", static () => new Shelf()).AddGroup("cache", static () => new BinaryCounter()));
        var store = new Store(cluster.Start().Runtime);
        await store.WriteAsync("a");
        await cluster.Runtime.GetClient("shelf").ApplyAsync(new Shelf.Add("tea", 3));
        var token = await store.TokenOfAsync("lock");
        string[] groups = [.. cluster.Runtime.Backups.Groups.Select(static group => group.Name).Except(["cache"])];
        await Task.WhenAll(groups.Select(cluster.WaitUntilArchivedAsync));
        Assert.Contains("raft.backup.except-groups", (await cluster.StatusAsync("cache")).Archive!.NotArchived);

        // A graceful stop archives this write, although its segment is not due yet.
        await store.WriteAsync("b");
        await cluster.RestartAsync(losesDisks: true);
        await cluster.WaitForProblemAsync(HealthCheckKind.Ready, "predecessor.");
        await cluster.RestoreAsync(ArchiveTarget.Latest, isDryRun: true);
        await cluster.RestartAsync();
        foreach (var group in groups)
        {
            await cluster.WaitForProblemAsync(HealthCheckKind.Ready, "has the log archive of its predecessor", group);
        }

        await RequireRefusalAsync(cluster, Diary, new Apply(new Note("early")));
        await RequireRefusalAsync(cluster, "shelf", new Apply(new Shelf.Add("tea", 1)));
        await RequireRefusalAsync(cluster, "shelf", new ReadChanges(0, default));
        await RequireRefusalAsync(cluster, groups[^1], new Apply(EntityCodec.Encode(Replica.Append("early", 0, 1))));
        foreach (var consistency in new[] { ReadConsistency.Linearizable, ReadConsistency.Lease, ReadConsistency.Stale })
        {
            await RequireRefusalAsync(cluster, Diary, new Read(new ReadNotes(), consistency));
        }

        var restored = await cluster.RestoreAsync(ArchiveTarget.Latest);

        store = new Store(cluster.Runtime);
        Assert.All(restored.Groups, static group => Assert.True(group.IsForeign));
        Assert.Equal([["a", "b"], ["a", "b"], ["a", "b"]], await store.ReadAsync());
        Assert.Equal(3, await cluster.Runtime.GetClient("shelf").ReadAsync(new Shelf.Count("tea")));
        Assert.True(await store.TokenOfAsync("lock") > token);
        await cluster.WriteAsync("c");
        Assert.Equal(["a", "b", "c"], await cluster.ReplayAsync(ArchiveTarget.Latest));
    }

    [Fact]
    public async Task Cluster_that_may_start_empty_serves_from_then_on_and_keeps_its_predecessors_archive()
    {
        await using var cluster = new ArchivingCluster().Start();
        await cluster.WriteAsync("old");
        await cluster.WaitUntilArchivedAsync();
        await cluster.RestartAsync(losesDisks: true);
        await cluster.WaitForProblemAsync(HealthCheckKind.Ready, "predecessor.");

        Assert.Equal([Diary], await cluster.Runtime.InitializeAsync(new() { IgnoreArchive = true, Force = true }));

        Assert.Empty(await cluster.Runtime.InitializeAsync(new() { IgnoreArchive = true, Force = true }));
        await cluster.WriteAsync("new");
        Assert.Equal(["new"], await cluster.ReplayAsync(ArchiveTarget.Latest));
        var old = Assert.Single(await cluster.Runtime.Archive.ListPeriodsAsync(), static period => !period.IsCurrent);
        Assert.Equal(["old"], await cluster.ReplayAsync(new ArchiveTarget { Timeline = old.Timeline }));
        Assert.Equal(["old"], await cluster.ReplayAsync(new ArchiveTarget { Time = old.To, Timeline = old.Timeline }));
        await cluster.StopAsync();
        cluster.BreakStore();
        await cluster.Start().WriteAsync("without a store");
        await cluster.WaitForProblemAsync(HealthCheckKind.Archive, "cannot be");
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task Restore_for_a_waiting_group_is_refused_once_another_operator_has_opened_it(bool isUploading, bool isEmpty)
    {
        await using var cluster = new ArchivingCluster().Start();
        await cluster.WriteAsync("old");
        await cluster.WaitUntilArchivedAsync();
        await cluster.RestartAsync(losesDisks: true);
        await cluster.WaitForProblemAsync(HealthCheckKind.Ready, "predecessor.");
        using var slower = new MemoryStream();
        await cluster.Runtime.Archive.ExportAsync(slower, ArchiveTarget.Latest with { IsForRestore = true });
        slower.Position = 0;
        var overtaking = new Lazy<Task>(() => Task.Run(OpenAndWriteAsync));
        if (!isUploading)
        {
            await overtaking.Value;
        }

        // The first report comes after the restore has asked a server whether the group waits.
        var options = new RestoreOptions { Progress = new ProgressCallback(_ => overtaking.Value.GetAwaiter().GetResult()) };
        var refusal = await Assert.ThrowsAsync<BackupException>(() => cluster.Runtime.Backups.RestoreAsync(slower, options));

        Assert.Contains("no longer waits", refusal.Message);
        var read = await cluster.Client.ReadAsync((object)new ReadNotes());
        Assert.Equal(isEmpty ? ["new"] : ["new", "old"], ((Notes)read.Result!).Keys.Order());

        async Task OpenAndWriteAsync()
        {
            Task opening = isEmpty
                ? cluster.Runtime.InitializeAsync(new() { IgnoreArchive = true, Force = true })
                : cluster.RestoreAsync(ArchiveTarget.Latest);
            await opening;
            await cluster.WriteAsync("new");
        }
    }

    [Fact]
    public async Task New_cluster_waits_although_its_coordinator_has_no_store()
    {
        await using var cluster = new ArchivingCluster(3).Start();
        await cluster.WriteAsync("old");
        await cluster.WaitUntilArchivedAsync();
        cluster.FolderOf = server => server == "n0" ? "none" : cluster.Folder;

        await cluster.RestartAsync(losesDisks: true);

        await cluster.WaitForProblemAsync(HealthCheckKind.Ready, "n0 does neither");
        await RequireRefusalAsync(cluster, Diary, new Apply(new Note("early")));
        cluster.FolderOf = null;
        await cluster.RestartAsync();
        await cluster.WaitForProblemAsync(HealthCheckKind.Ready, "predecessor.");
        await cluster.RestoreAsync(ArchiveTarget.Latest);
        var read = await cluster.Client.ReadAsync((object)new ReadNotes());
        Assert.Equal("old", Assert.Single(((Notes)read.Result!).Keys));
    }

    [Fact]
    public async Task New_cluster_whose_store_cannot_be_listed_waits_until_it_can()
    {
        await using var cluster = new ArchivingCluster();
        var repair = cluster.BreakStore();

        await cluster.Start().WaitForProblemAsync(HealthCheckKind.Ready, "cannot be listed");

        await RequireRefusalAsync(cluster, Diary, new Apply(new Note("early")));
        repair();
        await cluster.WriteAsync("a");
    }

    [Theory]
    [InlineData(3, 1)]
    [InlineData(100, 2)]
    public async Task Store_that_fails_never_stops_the_group_and_leaves_a_gap_only_beyond_the_retained_log(int notes, int periods)
    {
        await using var cluster = new ArchivingCluster { Settings = ShortLog };
        await cluster.Start().WaitUntilArchivedAsync();
        var repair = cluster.BreakStore();
        var indexes = new List<long>();
        for (var number = 0; number < notes; number++)
        {
            indexes.Add(await cluster.WriteAsync(new string('x', 1000)));
            await cluster.Runtime.GetServer(Diary).Ask<object>(new TakeSnapshot());
        }

        await cluster.WaitForProblemAsync(HealthCheckKind.Archive, string.Empty);
        await WaitAsync(async () => (await cluster.StatusAsync()).Archive!.Lag > TimeSpan.FromSeconds(2));
        await cluster.StopAsync();
        repair();
        await cluster.Start().WaitUntilArchivedAsync();

        Assert.Equal(periods, (await cluster.Runtime.Archive.ListPeriodsAsync()).Count);
        Assert.Equal(notes, (await cluster.ReplayAsync(ArchiveTarget.Latest)).Count);
        var second = cluster.ReplayAsync(new ArchiveTarget { Index = indexes[1] });
        if (periods == 1)
        {
            Assert.Equal(2, (await second).Count);
        }
        else
        {
            Assert.Contains("The nearest", (await Assert.ThrowsAsync<BackupException>(() => second)).Message);
        }
    }

    [Fact]
    public async Task Server_with_another_store_than_the_leaders_reports_that_and_refuses_the_latest()
    {
        await using var cluster = new ArchivingCluster(2);
        await cluster.Start().WaitUntilArchivedAsync();
        await cluster.StopAsync();
        cluster.FolderOf = server => server == "n1" ? $"{cluster.Folder}-other" : cluster.Folder;
        await cluster.Start().WriteAsync("a");
        await cluster.LeadAsync(1);

        await cluster.WaitForProblemAsync(HealthCheckKind.Archive, "the same store");

        var refused = await Assert.ThrowsAsync<BackupException>(() => cluster.ReplayAsync(ArchiveTarget.Latest));
        Assert.Contains("lacks the running group's latest writes", refused.Message);
    }

    [Theory]
    [InlineData("url = none", "does not archive the log")]
    [InlineData("url = $other", "the same store")]
    [InlineData("encryption-key = \"\"", "not encrypted")]
    [InlineData($"encryption-key = [\"{ObjectCodecTests.NewKey}\"]", "encrypted with the key of ID")]
    public async Task Leader_whose_archive_a_follower_cannot_restore_is_in_every_verdict_until_it_steps_down(
        string leadersSetting, string expected)
    {
        await using var cluster = new ArchivingCluster(2);
        cluster.Settings = $"backup.encryption-key = [\"{ObjectCodecTests.OldKey}\"]";
        await cluster.Start().WaitUntilArchivedAsync();
        await cluster.StopAsync();
        var differing = leadersSetting.Replace("$other", HoconText.Quote($"{cluster.Folder}-other"));
        cluster.SettingsOf = server => server == "n1" ? $"backup.{differing}" : string.Empty;
        await cluster.Start().WriteAsync("a");

        await cluster.LeadAsync(1);

        await cluster.WaitForProblemAsync(HealthCheckKind.Archive, expected);
        foreach (var server in cluster.Servers)
        {
            var health = await ClusterHealth.SurveyAsync(server.ActorSystem, Diary, Store.WaitTimeout, default);
            Assert.NotEqual(ClusterHealth.Healthy, health.State);
            Assert.Contains(expected, health.Verdict);
        }

        await cluster.LeadAsync(0);
        await WaitAsync(async () => await cluster.FindProblemAsync(HealthCheckKind.Archive) is null);
    }

    [Fact]
    public async Task Follower_without_a_store_is_in_the_verdict()
    {
        await using var cluster = new ArchivingCluster(2);
        await cluster.Start().WaitUntilArchivedAsync();
        cluster.FolderOf = server => server == "n1" ? "none" : cluster.Folder;
        await cluster.RestartAsync();
        await cluster.WriteAsync("a");

        await cluster.LeadAsync(0);

        await Poll.UntilPassedAsync(async () => Assert.Contains(
            "n1 reports that it would not continue the log archive",
            (await ClusterHealth.SurveyAsync(cluster.Runtime.ActorSystem, Diary, Store.WaitTimeout, default)).Verdict));
    }

    [Fact]
    public async Task Archive_that_loses_an_object_gets_a_new_base()
    {
        await using var cluster = new ArchivingCluster().Start();
        await cluster.WaitUntilArchivedAsync();
        await cluster.WriteAsync("a");
        await cluster.WaitUntilArchivedAsync();
        var lost = cluster.Objects("log")[^1];
        await cluster.WriteAsync("b");
        await cluster.WaitUntilArchivedAsync();

        File.Delete(lost);

        await cluster.CheckAsync();
        await WaitAsync(() => Task.FromResult(cluster.Objects("base").Length == 2));
        Assert.Equal(["a", "b"], await cluster.ReplayAsync(ArchiveTarget.Latest));
    }

    [Fact]
    public async Task Object_that_is_missing_damaged_or_foreign_is_named_and_never_gives_another_state()
    {
        await using var cluster = new ArchivingCluster();
        await cluster.Start().WaitUntilArchivedAsync();
        foreach (var key in (string[])["a", "b", "c"])
        {
            await cluster.WriteAsync(key);
            await cluster.WaitUntilArchivedAsync();
        }

        var target = new ArchiveTarget { Index = (await cluster.StatusAsync()).LastApplied };
        var start = (await cluster.Runtime.Archive.ListPeriodsAsync())[0].FirstIndex;
        await cluster.RestartAsync(losesDisks: true);
        await cluster.WaitForProblemAsync(HealthCheckKind.Ready, "predecessor.");
        string[] needed =
            [.. cluster.Objects("base"), .. cluster.Objects("log").Where(one => long.Parse(Path.GetFileName(one)[..19]) > start)];
        foreach (var path in needed)
        {
            var intact = await File.ReadAllBytesAsync(path);
            var flipped = intact.ToArray();
            flipped[^9] ^= 1;
            var foreign = await File.ReadAllBytesAsync(needed.Last(other => other != path));
            foreach (var content in (byte[][])[flipped, intact[..^3], [], [.. intact, 0], foreign])
            {
                await File.WriteAllBytesAsync(path, content);
                var refused = await Assert.ThrowsAsync<BackupException>(() => cluster.ReplayAsync(target));
                Assert.Contains($"{Path.GetFileName(path)} in {cluster.Folder} cannot be used", refused.Message);
            }

            File.Delete(path);
            await Assert.ThrowsAsync<BackupException>(() => cluster.ReplayAsync(target));
            await File.WriteAllBytesAsync(path, intact);
        }

        Assert.Equal(["a", "b", "c"], await cluster.ReplayAsync(target));
    }

    [Fact]
    public async Task Latest_is_refused_if_entries_beyond_a_missing_object_show_that_it_would_lose_writes()
    {
        await using var cluster = new ArchivingCluster();
        await cluster.Start().WaitUntilArchivedAsync();
        var before = await cluster.WriteAsync("a");
        await cluster.WaitUntilArchivedAsync();
        await cluster.WriteAsync("b");
        await cluster.WaitUntilArchivedAsync();
        var lost = cluster.Objects("log")[^1];
        await cluster.WriteAsync("c");
        await cluster.RestartAsync(losesDisks: true);
        File.Delete(lost);

        var refused = await Assert.ThrowsAsync<BackupException>(() => cluster.ReplayAsync(ArchiveTarget.Latest));

        Assert.Contains("--index", refused.Message);
        Assert.Equal(["a"], await cluster.ReplayAsync(new ArchiveTarget { Index = before }));
    }

    [Fact]
    public async Task Damaged_base_costs_only_a_longer_replay_from_an_older_one()
    {
        await using var cluster = new ArchivingCluster { Settings = "backup.interval = 1s" }.Start();
        await cluster.WriteAsync("a");
        await WaitAsync(() => Task.FromResult(Directory.Exists(cluster.Folder) && cluster.Objects("base").Length > 2));
        await cluster.WriteAsync("b");
        await cluster.RestartAsync(losesDisks: true);

        await File.WriteAllTextAsync(cluster.Objects("base")[^1], "damaged");

        Assert.Equal(["a", "b"], await cluster.ReplayAsync(ArchiveTarget.Latest));
    }

    [Fact]
    public async Task Server_with_another_key_cannot_read_the_archive_and_does_not_continue_it()
    {
        await using var cluster =
            new ArchivingCluster { Settings = $"backup.encryption-key = \"{new string('a', 64)}\"" }.Start();
        await cluster.WaitUntilArchivedAsync();
        var index = await cluster.WriteAsync("a");
        cluster.Settings = $"backup.encryption-key = \"{new string('b', 64)}\"";

        await cluster.RestartAsync();

        await cluster.WaitUntilArchivedAsync();
        var refused = await Assert.ThrowsAsync<BackupException>(
            () => cluster.Runtime.Archive.ExportAsync(Stream.Null, new ArchiveTarget { Index = index }));
        Assert.Contains("encrypted with the key of ID", refused.Message);
        await cluster.Runtime.Archive.ExportAsync(Stream.Null, ArchiveTarget.Latest);
    }

    [Fact]
    public async Task Replay_skips_a_poison_command_also_if_its_skip_is_beyond_the_target()
    {
        await using var cluster = new ArchivingCluster();
        await cluster.Start().WaitUntilArchivedAsync();
        await cluster.WriteAsync("a");
        cluster.Runtime.GetServer(Diary).Tell(new Apply(new Note(Notebook.PoisonKey)));
        StateMachineFailure? failure = null;
        await WaitAsync(async () =>
            (failure = (await cluster.Runtime.GetServer(Diary).Ask<object>(new GetStatus()) as RaftStatus)?.Failure) is not null);

        await WaitAsync(async () =>
            await cluster.Runtime.GetServer(Diary).Ask<object>(new SkipEntry(failure!.Index, failure.Term)) is EntrySkipped);
        await cluster.WriteAsync("b");

        Assert.Equal(["a", "b"], await cluster.ReplayAsync(ArchiveTarget.Latest));
        Assert.Equal(["a"], await cluster.ReplayAsync(new ArchiveTarget { Index = failure!.Index }));
    }

    [Fact]
    public async Task States_on_disk_are_replayed_through_a_consistency_check_that_directly_follows_a_write()
    {
        await using var cluster = new ArchivingCluster();
        cluster.Groups = static raft => raft.AddGroup(Diary, static () => new VisitsExample.Visits()).AddPersistence();
        var groups = cluster.Start().Runtime.Backups.Groups;
        await Task.WhenAll(groups.Select(group => cluster.WaitUntilArchivedAsync(group.Name)));
        await cluster.Client.ApplyAsync("/home");
        await RaftPersistence.Get(cluster.Runtime).Group.ApplyAsync<EventsAppended>(Replica.Append("cart", 0, 2));
        await Task.WhenAll(groups.Select(static group => group.Client.VerifyReplicasAsync()));
        await cluster.Client.ApplyAsync("/home");
        await cluster.RestartAsync(losesDisks: true);

        var restored = await cluster.RestoreAsync(ArchiveTarget.Latest);

        var events = await RaftPersistence.Get(cluster.Runtime).Group
            .ReadAsync<HistoryPage>(new ReadHistory("cart", 1, 2, 2, 999));
        Assert.Equal(events.Events[1].Position, restored.Groups[1].Part.LastOffset);
        Assert.Equal(2L, (await cluster.Client.ReadAsync("/home")).Result);
    }

    [Fact]
    public async Task Replay_that_differs_from_the_replicas_hash_is_refused_unless_the_check_is_off()
    {
        var signature = "first";
        await using var cluster = new ArchivingCluster();
        cluster.Groups = raft => raft.AddGroup(Diary, () => new Notebook { Signature = signature }, Notebook.Types);
        await cluster.Start().WaitUntilArchivedAsync();
        await cluster.WriteAsync(Notebook.SignedKey);
        var check = await cluster.Client.RequestAsync<Applied>(new VerifyReplicas());
        await WaitAsync(async () => (await cluster.StatusAsync()).Integrity.LastCheck?.Index >= check.Index);
        signature = "second";
        await cluster.RestartAsync(losesDisks: true);

        var refused = await Assert.ThrowsAsync<BackupException>(() => cluster.ReplayAsync(ArchiveTarget.Latest));

        Assert.Contains("replay of the log differs", refused.Message);
        cluster.Settings = "integrity.check-replay = off";
        await cluster.RestartAsync();
        Assert.Equal(["second"], await cluster.ReplayAsync(ArchiveTarget.Latest));
    }

    [Fact]
    public async Task Replay_whose_hash_throws_is_refused()
    {
        var failsSnapshots = false;
        await using var cluster = new ArchivingCluster();
        cluster.Groups = raft => raft.AddGroup(Diary, () => new Notebook { FailsSnapshots = failsSnapshots }, Notebook.Types);
        await cluster.Start().WaitUntilArchivedAsync();
        await cluster.WriteAsync("a");
        var check = await cluster.Client.RequestAsync<Applied>(new VerifyReplicas());
        await WaitAsync(async () => (await cluster.StatusAsync()).Integrity.LastCheck?.Index >= check.Index);
        await cluster.RestartAsync(losesDisks: true);
        failsSnapshots = true;

        var refused = await Assert.ThrowsAsync<BackupException>(() => cluster.ReplayAsync(ArchiveTarget.Latest));

        Assert.Contains("could not be checked", refused.Message);
    }

    [Fact]
    public async Task Replay_with_a_factory_that_returns_the_servers_own_instance_is_refused()
    {
        var only = new Notebook();
        await using var cluster = new ArchivingCluster { Groups = raft => raft.AddGroup(Diary, () => only, Notebook.Types) };
        await cluster.Start().WaitUntilArchivedAsync();
        var index = await cluster.WriteAsync("a");
        await cluster.WriteAsync("b");

        var refused = await Assert.ThrowsAsync<BackupException>(() => cluster.ReplayAsync(new ArchiveTarget { Index = index }));

        Assert.Contains("returns one instance", refused.Message);
        Assert.Equal(["a", "b"], ((Notes)only.Query(new ReadNotes())!).Keys.ToList());
    }

    [Fact]
    public async Task Retention_deletes_old_bases_with_their_log_but_keeps_the_period_and_other_clusters()
    {
        await using var cluster = new ArchivingCluster { Settings = "backup { interval = 1s, keep = 2 }" }.Start();
        await cluster.WaitUntilArchivedAsync();
        await cluster.StopAsync();
        string[] foreign = [.. cluster.Objects("base"), .. cluster.Objects("log")];
        await cluster.RestartAsync(losesDisks: true);
        await cluster.WaitForProblemAsync(HealthCheckKind.Ready, "predecessor.");
        await cluster.Runtime.InitializeAsync(new() { IgnoreArchive = true, Force = true });
        var first = await cluster.WriteAsync("a");
        await cluster.WaitUntilArchivedAsync();
        string[] early = [.. cluster.Objects("base").Union(cluster.Objects("log")).Except(foreign)];

        await WaitAsync(() => Task.FromResult(!early.Any(File.Exists)));

        Assert.All(foreign, static path => Assert.True(File.Exists(path)));
        Assert.Equal(["a"], await cluster.ReplayAsync(new ArchiveTarget { Time = DateTimeOffset.UtcNow.AddSeconds(-1) }));
        var own = (await cluster.Runtime.Archive.ListPeriodsAsync())[^1];
        Assert.True(own.FirstIndex > first && own.From <= DateTimeOffset.UtcNow.AddSeconds(-2));
    }

    [Fact]
    public async Task Listing_shows_each_commands_type_and_rows_and_the_index_before_it_restores_them()
    {
        await using var cluster = new ArchivingCluster();
        cluster.Groups = static raft =>
            raft.AddGroup("shelf", static () => new Shelf()).AddDictionary<string, string>("names").AddPersistence();
        var archive = cluster.Start().Runtime.Archive;
        var groups = cluster.Runtime.Backups.Groups;
        await Task.WhenAll(groups.Select(group => cluster.WaitUntilArchivedAsync(group.Name)));
        var shelf = cluster.Runtime.GetClient("shelf");
        await shelf.ApplyAsync(new Shelf.Add("tea", 3));
        await shelf.ApplyAsync(new Shelf.Clear("tea"));
        await cluster.Runtime.GetDictionary<string, string>("names").SetAsync("ada", "Ada");
        await RaftPersistence.Get(cluster.Runtime).Group.ApplyAsync<EventsAppended>(Replica.Append("cart", 0, 2));
        var now = new ArchiveTarget { Time = DateTimeOffset.UtcNow };

        var mistake = Assert.Single(await archive.ListCommandsAsync("shelf", now, TimeSpan.FromMinutes(1), match: "REMOVED"));

        Assert.EndsWith("Clear State[tea]=removed", mistake.Text);
        Assert.Contains(
            "ada", Assert.Single(await archive.ListCommandsAsync(groups[1].Name, now, TimeSpan.FromHours(1), "Put")).Text);
        Assert.StartsWith(
            "AppendEvents cart #1", (await archive.ListCommandsAsync(groups[2].Name, now, TimeSpan.FromHours(1)))[^1].Text);
        using var backup = new MemoryStream();
        await archive.ExportAsync(backup, new ArchiveTarget { Index = mistake.Index - 1 }, new() { Groups = ["shelf"] });
        backup.Position = 0;
        await cluster.Runtime.Backups.RestoreAsync(backup);
        Assert.Equal(3, await shelf.ReadAsync(new Shelf.Count("tea")));

        // The restore is in the log, so later moments are replayed through it.
        await shelf.ApplyAsync(new Shelf.Add("tea", 4));
        backup.SetLength(0);
        await archive.ExportAsync(backup, ArchiveTarget.Latest, new() { Groups = ["shelf"] });
        await shelf.ApplyAsync(new Shelf.Clear("tea"));
        backup.Position = 0;
        await cluster.Runtime.Backups.RestoreAsync(backup);
        Assert.Equal(7, await shelf.ReadAsync(new Shelf.Count("tea")));
    }

    [Fact]
    public async Task Listing_omits_the_librarys_bookkeeping_unless_it_is_requested()
    {
        await using var cluster = new ArchivingCluster();
        cluster.Groups = static raft => raft.AddGroup("shelf", static () => new Shelf()).AddLocks();
        var archive = cluster.Start().Runtime.Archive;
        await Task.WhenAll(cluster.Runtime.Backups.Groups.Select(group => cluster.WaitUntilArchivedAsync(group.Name)));
        var shelf = cluster.Runtime.GetClient("shelf");
        await shelf.ApplyAsync(new Shelf.Add("tea", 3));
        await shelf.ApplyAsync(Raft.Tables.Formats.EffectFormat.WriteMaintenance(isBackfill: true));
        await cluster.Runtime.GetClient("locks").ApplyAsync(
            Raft.Locks.Messages.CoordinationJson.Write(new Raft.Locks.Messages.KeepAlive("renewer")));
        var now = new ArchiveTarget { Time = DateTimeOffset.UtcNow };
        var hour = TimeSpan.FromHours(1);

        Assert.Contains("tea", Assert.Single(await archive.ListCommandsAsync("shelf", now, hour)).Text);
        Assert.Empty(await archive.ListCommandsAsync("locks", now, hour, "renewer"));
        await AssertListedOnRequestAsync("shelf", "(backfill)");
        await AssertListedOnRequestAsync("locks", "renewer");

        async Task AssertListedOnRequestAsync(string group, string text) =>
            Assert.NotEmpty(await archive.ListCommandsAsync(group, now, hour, includesBookkeeping: true, text));
    }

    [Fact]
    public async Task Listing_marks_a_retry_that_its_session_has_ignored()
    {
        await using var cluster = new ArchivingCluster();
        await cluster.Start().WaitUntilArchivedAsync();
        var server = cluster.Runtime.GetServer(Diary);
        var session = await server.Ask<SessionRegistered>(new RegisterSession());
        var apply = new Apply(new Note("once")) { Session = new CommandSession(session.SessionId, 1, 1) };
        var first = await server.Ask<Applied>(apply);
        await server.Ask<Applied>(apply);

        var listed = await cluster.Runtime.Archive.ListCommandsAsync(
            null, new() { Time = DateTimeOffset.UtcNow }, TimeSpan.FromHours(1));

        Assert.Equal([false, true], listed.Select(one => one.Text.StartsWith($"(not applied: a retry of entry {first.Index})")));
        Assert.Equal(["once"], await cluster.ReplayAsync(ArchiveTarget.Latest));
    }

    [Fact]
    public async Task Group_that_is_not_archived_never_waits_and_says_why()
    {
        await using var cluster = new ArchivingCluster();
        await cluster.Start().WaitUntilArchivedAsync();
        cluster.Settings = "backup.url = none";

        await cluster.RestartAsync(losesDisks: true);

        await cluster.WriteAsync("a");
        var refused = await Assert.ThrowsAsync<BackupException>(() => cluster.ReplayAsync(ArchiveTarget.Latest));
        Assert.Contains("raft.backup.url is not set", refused.Message);
    }

    private static async Task RequireRefusalAsync(ArchivingCluster cluster, string group, IRaftRequest request)
    {
        var refusal = await cluster.Runtime.GetServer(group).Ask<object>(request, Store.WaitTimeout);
        Assert.Contains("the group is new", Assert.IsType<Unavailable>(refusal).Message);
    }
}
