using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;
using Raft.Backups;
using Raft.Simulation.Product;
using static Raft.Tests.Infrastructure.ScriptedCluster;

namespace Raft.Tests.Actors.Node.Services.Restore;

/// <summary>Tests restores beside other operators and the application's writes.</summary>
public sealed class RestorePhaseTests
{
    private static readonly TimeSpan Moment = TimeSpan.FromSeconds(1);

    [Theory]
    [InlineData("ledger")]
    [InlineData("durable")]
    [InlineData("typed")]
    [InlineData("dictionary")]
    public void Writes_pause_while_the_state_is_saved_and_none_is_lost(string feature) => RunRestore(feature, async restore =>
    {
        var restoring = restore.StartAsync(syncTime: TimeSpan.FromSeconds(8));
        await restore.UntilPausedAsync();
        await restore.Cluster.DelayAsync(TimeSpan.FromSeconds(6));

        var health = await restore.Service.Deployment.SurveyAsync(N1);
        await restoring;

        Assert.StartsWith("a restore has paused the writes", health.Problem, StringComparison.Ordinal);
        Assert.Single(restore.Saved.Files);
    });

    [Fact]
    public void State_is_saved_again_if_a_new_leader_has_accepted_writes() => RunRestore("ledger", async restore =>
    {
        var restoring = restore.StartAsync(syncTime: TimeSpan.FromSeconds(4));
        await restore.UntilPausedAsync();
        await restore.Cluster.DelayAsync(Moment);

        // The old leader is still up, and the restore extends the pause of the new one only at its next renewal.
        await restore.Service.Admin.RequestAsync<LeadershipTransferred>(new TransferLeadership(default));
        await LedgerService.AppendAsync(restore.Service.Admin, restore.Service.Keys[0]);
        await restoring;

        Assert.Equal(2, restore.Saved.Files.Count);
    });

    [Fact]
    public void Pause_ends_by_itself_if_the_restoring_process_dies() => RunRestore("ledger", async restore =>
    {
        var restoring = restore.StartAsync(syncTime: TimeSpan.FromSeconds(15));
        await restore.UntilPausedAsync();
        var refused = await Assert.ThrowsAsync<RaftRequestException>(() => restore.Service.Admin.ApplyAsync("tick", Moment));

        restore.Cluster.World.System.Stop(restore.Client.Actor);
        await restore.Cluster.DelayAsync(ChangePhase.PauseTimeout);

        Assert.Equal(RaftOutcome.NotDone, refused.Outcome);
        Assert.Contains("a restore has paused the writes", refused.Message, StringComparison.Ordinal);
        await restore.Service.Admin.ApplyAsync("tick", Moment);
        Assert.Equal(RaftOutcome.NotDone, (await Assert.ThrowsAsync<BackupException>(() => restoring)).Outcome);
    });

    [Fact]
    public void Cancelling_a_restore_ends_its_pause() => RunRestore("ledger", async restore =>
    {
        var restoring = restore.StartAsync(syncTime: TimeSpan.FromSeconds(8));
        await restore.UntilPausedAsync();

        Assert.True(await restore.Service.Backup.CancelRestoreAsync(default));

        await restore.Cluster.DelayAsync(2 * Moment);
        await restore.Service.Admin.ApplyAsync("tick", Moment);
        Assert.Equal(RaftOutcome.NotDone, (await Assert.ThrowsAsync<BackupException>(() => restoring)).Outcome);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Leader_refuses_a_last_step_whose_assumption_no_longer_holds(bool assumesWait) =>
        RunRestore("ledger", async restore =>
        {
            var admin = restore.Service.Admin;
            var restoring = restore.StartAsync(syncTime: TimeSpan.FromSeconds(8));
            await restore.UntilPausedAsync();
            var (_, lastWrite, _) = (await admin.RequestAsync<ConfigurationInfo>(new ChangePhase(default))).Phase!;
            var step = new CompleteRestore((await admin.RequestAsync<RaftStatus>(new GetStatus())).Restore!.RestoreId)
            {
                IsForWaitingGroup = assumesWait,
                Saved = assumesWait ? null : lastWrite with { Index = lastWrite.Index - 1 },
            };

            var refused = await Assert.ThrowsAsync<RaftRequestException>(() => admin.RequestAsync<SnapshotRestored>(step));

            Assert.Equal(RaftOutcome.NotDone, Assert.IsType<RestoreRefused>(refused.Failure).Outcome);
            await restoring;
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Last_step_of_the_previous_release_fails_after_a_write(bool isWritten) => RunRestore("ledger", async restore =>
    {
        var admin = restore.Service.Admin;
        await RecoveryActions.CloseAsync(restore.Service);
        var restoring = restore.StartAsync(syncTime: TimeSpan.FromSeconds(15));
        await restore.UntilPausedAsync();
        restore.Cluster.World.System.Stop(restore.Client.Actor);
        await restore.Cluster.DelayAsync(ChangePhase.PauseTimeout);
        if (isWritten)
        {
            await admin.ApplyAsync("tick", Moment);
        }

        // That release writes only the id and the flags.
        var upload = (await admin.RequestAsync<RaftStatus>(new GetStatus())).Restore!;
        var step = Shorten(new CompleteRestore(upload.RestoreId), static bytes => bytes[..^1]);
        var failure = await Record.ExceptionAsync(() => admin.RequestAsync<SnapshotRestored>(step));

        Assert.Equal(isWritten ? true : null, failure?.Message.Contains("through an upgraded one", StringComparison.Ordinal));
        await Assert.ThrowsAsync<BackupException>(() => restoring);
    });

    [Fact]
    public void Init_is_refused_during_a_restore_until_that_is_cancelled() => RunRestore("ledger", async restore =>
    {
        var (service, cluster) = (restore.Service, restore.Cluster);
        await RecoveryActions.CloseAsync(service);
        service.Redeploy();
        await cluster.UntilAsync(() => service.Group.Leader is not null);
        var client = service.StartFrontEnd();
        var waiting = (await client.RequestAsync<ConfigurationInfo>(new ChangePhase(default))).Configuration;
        await client.RequestAsync<RestoreBegun>(new BeginRestore(100, 1));
        await cluster.DelayAsync(Moment);

        var checkedFirst = await Assert.ThrowsAsync<RaftRequestException>(() => client.InitializeAsync());
        var atLeader = await Assert.ThrowsAsync<RaftRequestException>(
            () => client.RequestAsync<ConfigurationInfo>(new ChangePhase(waiting.Identity), Moment));

        Assert.All(
            [checkedFirst.Message, atLeader.Message, (await service.Deployment.SurveyAsync(N1)).Problem],
            static reason => Assert.Contains("run 'raftctl backup cancel-restore'", reason, StringComparison.Ordinal));
        await new GroupBackup(cluster.World.System, service.Name, () => client).CancelRestoreAsync(default);
        await cluster.DelayAsync(Moment);
        Assert.True(await client.InitializeAsync());
    });

    [Fact]
    public void Leader_of_the_previous_release_replaces_a_state_only_with_no_save() => RunRestore(
        "ledger",
        async restore =>
        {
            var refused = await Assert.ThrowsAsync<BackupException>(() => restore.StartAsync(syncTime: default));

            Assert.Equal(RaftOutcome.NotDone, refused.Outcome);
            Assert.Matches("'raftctl member transfer ID'.* --no-save", refused.Message);
            await RecoveryActions.CloseAsync(restore.Service);
            await restore.StartAsync(syncTime: default, new() { SavesReplacedState = false });
        },
        firstLevel: LibraryUpgrade.Previous);

    [Fact]
    public void Last_step_with_a_saved_index_is_one_that_the_previous_release_refuses()
    {
        // That release reads only the id and the flags.
        var step = Shorten(new CompleteRestore(7) { Saved = new(2, 9) }, static bytes => bytes[..2]);

        Assert.True(step.IsForWaitingGroup);
    }

    private static CompleteRestore Shorten(CompleteRestore step, Func<byte[], byte[]> cut)
    {
        var writer = new WireWriter(32);
        RestoreFormat.Write(ref writer, step);
        var reader = new WireReader(cut(writer.ToArray()));
        return RestoreFormat.ReadComplete(ref reader);
    }

    private static void RunRestore(string feature, Func<Restore, Task> script, int? firstLevel = null) => Run(
        feature,
        async (cluster, service) =>
        {
            var backup = await BackupFile.WriteAsync(cluster, [service]);
            var rewind = RecoveryActions.BeginRewind(service, static _ => []);
            service.IsRewinding = true;
            var restore = new Restore(service, backup);
            await script(restore);
            await (restore.Saved?.CheckAsync() ?? Task.CompletedTask);
            rewind.End = cluster.Now;
            (service.IsRewinding, service.IsClosed) = (false, false);
        },
        seconds: 60,
        firstLevel: firstLevel);

    private sealed class Restore(Service service, BackupFile backup)
    {
        public Service Service => service;

        public SimulatedCluster Cluster => service.Cluster;

        public RaftClient Client { get; } = service.StartFrontEnd();

        public SavedWrites Saved { get; private set; } = null!;

        public Task<BackupManifest> StartAsync(TimeSpan syncTime, RestoreOptions? options = null)
        {
            Saved = new SavedWrites(service, rewind: null) { SyncTime = syncTime };
            var group = new GroupBackup(Cluster.World.System, service.Name, () => Client) { Replaced = Saved };
            return new BackupClient([group]).RestoreAsync(new MemoryStream(backup.Bytes), options);
        }

        public async Task UntilPausedAsync()
        {
            while ((await service.Admin.RequestAsync<ConfigurationInfo>(new ChangePhase(default))).Phase!.Current
                != GroupPhase.Paused)
            {
                await Cluster.PauseAsync();
            }
        }
    }
}
