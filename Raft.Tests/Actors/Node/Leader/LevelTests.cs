using Raft.Backups;
using Raft.Hosting.Health;
using Raft.Simulation.Product;
using static Raft.Tests.Infrastructure.ScriptedCluster;

namespace Raft.Tests.Actors.Node.Leader;

/// <summary>Tests the level of a group that begins with the previous release of the library on all servers.</summary>
public sealed class LevelTests
{
    private const int Previous = GroupLevel.OfPreviousRelease;
    private const int Newest = GroupLevel.Newest;

    [Fact]
    public void Upgraded_group_keeps_its_level_and_can_be_rolled_back() => RunUpgraded("ledger", async (cluster, service) =>
    {
        await InstallAsync(service, Newest, N1, N2, N3);
        await cluster.DelayAsync(TimeSpan.FromSeconds(10));

        var progress = await ProgressAsync(service);
        Assert.Equal((Previous, Newest, true), (progress.Level, progress.NewestLevel, progress.CanRollBack));
        Assert.Null(progress.Obstacle);
        Assert.Equal<string>(GroupLevel.FeaturesAbove(Previous), progress.Waiting);
        Assert.Contains("is possible. 'raftctl upgrade finish' ends that", progress.Summary, StringComparison.Ordinal);

        await InstallAsync(service, Previous, N1, N2, N3);
        Assert.Null((await service.Deployment.SurveyAsync(N1)).Problem);
    });

    [Theory]
    [InlineData("n1")]
    [InlineData("n3")]
    public void Finish_is_refused_while_a_member_runs_the_previous_release(string leader) =>
        RunUpgraded("ledger", async (cluster, service) =>
        {
            await InstallAsync(service, Newest, N1, N2);
            await LeadAsync(service, new ServerId(leader));

            var refused = await Assert.ThrowsAsync<RaftRequestException>(() => cluster.Library.FinishAsync(service));

            Assert.Equal(RaftOutcome.NotDone, refused.Outcome);
            Assert.Contains("n3 runs RaftAkka simulated, which supports level 1", refused.Message, StringComparison.Ordinal);
            Assert.StartsWith("n3 runs RaftAkka", (await ProgressAsync(service)).Obstacle, StringComparison.Ordinal);
        });

    [Fact]
    public void Finish_waits_for_a_member_that_does_not_respond() => RunUpgraded("ledger", async (cluster, service) =>
    {
        await InstallAsync(service, Newest, N1, N2, N3);
        await LeadAsync(service, N1);
        cluster.Kill(N3);
        await cluster.DelayAsync(TimeSpan.FromSeconds(2));

        var finishing = cluster.Library.FinishAsync(service);
        await cluster.DelayAsync(TimeSpan.FromSeconds(1));
        var waiting = await ProgressAsync(service);
        cluster.Start(N3);
        await finishing;

        Assert.Equal(Previous, waiting.Level);
        Assert.StartsWith("n3 does not respond", waiting.Obstacle, StringComparison.Ordinal);
        Assert.Equal(Newest, (await ProgressAsync(service)).Level);
    });

    [Theory]
    [InlineData("ledger")]
    [InlineData("durable")]
    public void Finished_level_outlasts_restarts_and_reaches_a_follower_by_a_snapshot(string feature) =>
        RunUpgraded(feature, async (cluster, service) =>
        {
            await InstallAsync(service, Newest, N1, N2, N3);
            await cluster.Library.FinishAsync(service);
            await cluster.Library.FinishAsync(service);
            await FallBehindAsync(service.Group[N3]);
            await InstallAsync(service, Newest, N3, N2, N1);

            Assert.Equal(1, (await cluster.Library.SendNewCommandAsync(service)).Result);
            Assert.Equal(CheckOutcome.Consistent, (await RoutineActions.VerifyAsync(service.Group)).Outcome);
            var progress = await ProgressAsync(service);
            Assert.Equal("level 3; a rollback to the previous release of RaftAkka is not possible", progress.Summary);
        });

    [Fact]
    public void New_command_raises_the_level_once_all_members_support_it() => RunUpgraded("ledger", async (cluster, service) =>
    {
        await InstallAsync(service, Newest, N1, N2);
        await LeadAsync(service, N1);
        var refused = await Assert.ThrowsAsync<RaftRequestException>(() => cluster.Library.SendNewCommandAsync(service));
        Assert.Equal(RaftOutcome.NotDone, refused.Outcome);
        Assert.Contains("the group stays at level 1, because n3 runs", refused.Message, StringComparison.Ordinal);

        await InstallAsync(service, Newest, N3);
        Assert.Equal(1, (await cluster.Library.SendNewCommandAsync(service)).Result);
        Assert.Equal(Newest, (await ProgressAsync(service)).Level);
    });

    [Fact]
    public void New_command_that_a_leader_of_the_previous_release_logs_keeps_that_meaning() =>
        RunUpgraded("ledger", async (cluster, service) =>
        {
            await InstallAsync(service, Newest, N1, N2);
            await LeadAsync(service, N3);
            Assert.Null((await cluster.Library.SendNewCommandAsync(service)).Result);

            await InstallAsync(service, Newest, N3);
            await cluster.Library.FinishAsync(service);
            await InstallAsync(service, Newest, N1, N2, N3);

            Assert.Equal(1, (await cluster.Library.SendNewCommandAsync(service)).Result);
        });

    [Fact]
    public void Finish_that_never_commits_ends_the_rollback_of_the_server_that_stored_it() =>
        RunUpgraded("ledger", async (cluster, service) =>
        {
            await InstallAsync(service, Newest, N1, N2, N3);
            await LeadAsync(service, N3);
            await service.Admin.ApplyAsync("finds the leader");
            cluster.Kill(N1);
            cluster.Kill(N2);
            var failed = await Assert.ThrowsAsync<RaftRequestException>(() => cluster.Library.FinishAsync(service));
            Assert.Equal(RaftOutcome.Unknown, failed.Outcome);
            cluster.Kill(N3);
            foreach (var server in new[] { N1, N2, N3 })
            {
                cluster.Start(server);
                await cluster.DelayAsync(TimeSpan.FromSeconds(5));
            }

            var progress = await ProgressAsync(service);

            Assert.Equal((Previous, false, "n3"), (progress.Level, progress.CanRollBack, progress.MemberAhead));
            Assert.Contains("is not possible, because n3 has stored", progress.Summary, StringComparison.Ordinal);
        });

    [Theory]
    [InlineData("ledger")]
    [InlineData("durable")]
    public void Server_that_is_rolled_back_too_late_serves_nothing_and_is_named_incompatible(string feature) =>
        RunUpgraded(feature, async (cluster, service) =>
        {
            await InstallAsync(service, Newest, N1, N2, N3);
            await cluster.Library.SendNewCommandAsync(service);
            cluster.Library.Install(N3, Previous);
            await cluster.DelayAsync(TimeSpan.FromSeconds(5));

            var health = await service.Deployment.SurveyAsync(N1);
            var member = health.Members.Single(static member => member.Server.Id == N3);
            Assert.Equal(MemberState.Incompatible, member.State);
            Assert.Contains("supports level 1, not 3", member.Status!.NotServing, StringComparison.Ordinal);
            Assert.StartsWith("n3 is incompatible. n3 runs RaftAkka simulated", health.Problem, StringComparison.Ordinal);

            await InstallAsync(service, Newest, N3);
            Assert.Equal(CheckOutcome.Consistent, (await RoutineActions.VerifyAsync(service.Group)).Outcome);
        });

    [Theory]
    [InlineData("n1 n2 n3", Newest)]
    [InlineData("n1 n2", Previous)]
    [InlineData("n2 n3", Previous)]
    public void New_group_begins_at_the_level_that_all_its_voters_support(string upgraded, int level) =>
        RunUpgraded("ledger", async (cluster, service) =>
        {
            await InstallAsync(service, Newest, [.. upgraded.Split(' ').Select(static id => new ServerId(id))]);
            var other = cluster.ForeignService = new LedgerService(cluster, "other", LedgerKind.InMemory);
            other.Start();
            await cluster.UntilAsync(() => other.Group.Leader is not null);

            Assert.Equal(level, other.Group.Leader!.Node!.Value.Configuration.Level);
            other.IsClosed = true;
        });

    [Fact]
    public void Backup_of_a_higher_level_is_restored_only_after_the_upgrade_is_finished() =>
        RunUpgraded("ledger", async (cluster, service) =>
        {
            await InstallAsync(service, Newest, N1, N2, N3);
            var other = cluster.ForeignService = new LedgerService(cluster, "other", LedgerKind.InMemory);
            other.Start();
            await cluster.Library.SendNewCommandAsync(other);
            other.IsClosed = true;
            using var backup = new MemoryStream();
            await new BackupClient([new(cluster.World.System, service.Name, () => other.Admin)]).WriteAsync(backup);

            var refused = await Assert.ThrowsAsync<BackupException>(TryRestoreAsync);
            Assert.Contains("from a group at level 3, but 'ledger' is at level 1", refused.Message, StringComparison.Ordinal);
            await cluster.Library.FinishAsync(service);
            await TryRestoreAsync();

            Task TryRestoreAsync() =>
                new BackupClient([service.Backup]).RestoreAsync(new MemoryStream(backup.ToArray()), new() { IsDryRun = true });
        });

    private static void RunUpgraded(string feature, Func<SimulatedCluster, Service, Task> script) => Run(
        feature,
        async (cluster, service) =>
        {
            // This keeps the simulation's own operator from completing the upgrade.
            cluster.IsReserved = true;
            await script(cluster, service);
            cluster.IsReserved = false;
        },
        seconds: 90,
        isUpgraded: true);

    private static async Task InstallAsync(Service service, int level, params ServerId[] servers)
    {
        foreach (var server in servers)
        {
            service.Cluster.Library.Install(server, level);
            await service.Cluster.DelayAsync(TimeSpan.FromSeconds(4));
        }
    }

    private static async Task LeadAsync(Service service, ServerId server)
    {
        if (service.Group.Leader?.Id != server)
        {
            await service.Admin.RequestAsync<LeadershipTransferred>(new TransferLeadership(server));
        }

        await service.Cluster.DelayAsync(TimeSpan.FromSeconds(1));
    }

    private static async Task<UpgradeProgress> ProgressAsync(Service service) =>
        UpgradeProgress.Of(await service.Deployment.SurveyAsync(N1))!;
}
