using Raft.Backups;
using Raft.Collections;
using Raft.Hosting.Health;
using Raft.Simulation.Product;
using static Raft.Tests.Infrastructure.ScriptedCluster;

namespace Raft.Tests.Actors.Node.Services.Releases;

/// <summary>Tests the level of a group that begins with the previous release of the library on all servers.</summary>
public sealed class LevelTests
{
    private const int Previous = LibraryUpgrade.Previous;
    private const int Newest = LibraryUpgrade.Next;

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
            Assert.Contains(
                $"n3 runs RaftAkka simulated, which supports level {Previous}", refused.Message, StringComparison.Ordinal);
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
        Assert.Null(waiting.CanRollBack);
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

            Assert.Equal(1, (await SendNewCommandAsync(service)).Result);
            Assert.Equal(CheckOutcome.Consistent, (await RoutineActions.VerifyAsync(service.Group)).Outcome);
            var progress = await ProgressAsync(service);
            Assert.Equal(($"level {Newest}, the newest", false), (progress.Summary, progress.CanRollBack));
        });

    [Theory]
    [InlineData(GroupLevel.First, "n1 n2 n3")]
    [InlineData(Previous, "n1 n2 n3")]
    [InlineData(Previous, "n1 n2")]
    public void New_command_is_refused_at_once_until_an_operator_finishes_the_upgrade(int level, string upgraded) =>
        RunUpgraded("ledger", level, async (cluster, service) =>
        {
            await InstallAsync(service, Newest, [.. upgraded.Split(' ').Select(static id => new ServerId(id))]);
            await LeadAsync(service, N1);

            var refused = await RefuseAtOnceAsync(service, () => SendNewCommandAsync(service));

            Assert.Contains("run 'raftctl upgrade finish'", refused.Message, StringComparison.Ordinal);
            var progress = await ProgressAsync(service);
            Assert.Equal((level, true), (progress.Level, progress.CanRollBack));
            await InstallAsync(service, Newest, N3);
            await cluster.Library.FinishAsync(service);
            Assert.Equal(1, (await SendNewCommandAsync(service)).Result);
        });

    [Fact]
    public void Increment_raises_the_first_level_only_as_far_as_the_previous_release_supports() =>
        RunUpgraded("dictionary", GroupLevel.First, async (_, service) =>
        {
            await InstallAsync(service, Newest, N1, N2, N3);

            Assert.Equal(1, await IncrementAsync(service));

            var progress = await ProgressAsync(service);
            Assert.Equal((GroupLevel.ExactExpiry, true), (progress.Level, progress.CanRollBack));
            await InstallAsync(service, Previous, N1, N2, N3);
            Assert.Equal(2, await IncrementAsync(service));
        });

    [Fact]
    public void Increment_at_the_first_level_is_refused_at_once_while_a_member_is_down() =>
        RunUpgraded("dictionary", GroupLevel.First, async (cluster, service) =>
        {
            await InstallAsync(service, Newest, N1, N2);
            await LeadAsync(service, N1);
            cluster.Kill(N3);
            await cluster.DelayAsync(TimeSpan.FromSeconds(2));

            var refused = await RefuseAtOnceAsync(service, () => IncrementAsync(service));

            Assert.Contains("n3 does not respond, so its release is unknown; start", refused.Message, StringComparison.Ordinal);
            await InstallAsync(service, Newest, N3);
            Assert.Equal(1, await IncrementAsync(service));
        });

    [Fact]
    public void Increment_that_reaches_a_leader_before_its_followers_have_responded_succeeds() =>
        RunUpgraded("dictionary", GroupLevel.First, async (cluster, service) =>
        {
            foreach (var server in new[] { N1, N2, N3 })
            {
                cluster.Library.Install(server, Newest);
            }

            Assert.Equal(1, await IncrementAsync(service));
        });

    [Fact]
    public void New_command_that_a_leader_of_the_previous_release_logs_keeps_that_meaning() =>
        RunUpgraded("ledger", async (cluster, service) =>
        {
            await InstallAsync(service, Newest, N1, N2);
            await LeadAsync(service, N3);
            Assert.Null((await SendNewCommandAsync(service)).Result);

            await InstallAsync(service, Newest, N3);
            await cluster.Library.FinishAsync(service);
            await InstallAsync(service, Newest, N1, N2, N3);

            Assert.Equal(1, (await SendNewCommandAsync(service)).Result);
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
            await cluster.Library.FinishAsync(service);
            await SendNewCommandAsync(service);
            cluster.Library.Install(N3, Previous);
            await cluster.DelayAsync(TimeSpan.FromSeconds(5));

            var health = await service.Deployment.SurveyAsync(N1);
            var member = health.Members.Single(static member => member.Server.Id == N3);
            Assert.Equal(MemberState.Incompatible, member.State);
            Assert.Contains($"supports level {Previous}, not {Newest}", member.Status!.NotServing, StringComparison.Ordinal);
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
            await SendNewCommandAsync(other);
            other.IsClosed = true;
            using var backup = new MemoryStream();
            await new BackupClient([new(cluster.World.System, service.Name, () => other.Admin)]).WriteAsync(backup);

            var refused = await Assert.ThrowsAsync<BackupException>(TryRestoreAsync);
            Assert.Contains($"at level {Newest}, but 'ledger' is at level {Previous}", refused.Message, StringComparison.Ordinal);
            await cluster.Library.FinishAsync(service);
            await TryRestoreAsync();

            Task TryRestoreAsync() =>
                new BackupClient([service.Backup]).RestoreAsync(new MemoryStream(backup.ToArray()), new() { IsDryRun = true });
        });

    private static Task<Applied> SendNewCommandAsync(Service service) => service.Admin.ApplyAsync(Ledger.NewCommand);

    private static Task<long> IncrementAsync(Service service) =>
        new ReplicatedDictionary<string, long>(service.Admin, "tested").IncrementAsync("count", 1);

    /// <summary>Checks that a command fails as not done, and that neither it nor the client's next command waits.</summary>
    private static async Task<RaftRequestException> RefuseAtOnceAsync(Service service, Func<Task> send)
    {
        await SendOtherAsync();
        var start = service.Cluster.Now;
        await Assert.ThrowsAsync<RaftRequestException>(send);

        var refusing = Assert.ThrowsAsync<RaftRequestException>(send);
        await SendOtherAsync();
        var refused = await refusing;

        Assert.InRange(service.Cluster.Now - start, TimeSpan.Zero, TimeSpan.FromSeconds(0.2));
        Assert.Equal(RaftOutcome.NotDone, refused.Outcome);
        return refused;

        Task SendOtherAsync() => service is LedgerService
            ? service.Admin.ApplyAsync("another command without a key")
            : new ReplicatedDictionary<string, long>(service.Admin, "tested").SetAsync("other", 1);
    }

    private static void RunUpgraded(string feature, Func<SimulatedCluster, Service, Task> script) =>
        RunUpgraded(feature, Previous, script);

    private static void RunUpgraded(string feature, int firstLevel, Func<SimulatedCluster, Service, Task> script) => Run(
        feature,
        async (cluster, service) =>
        {
            // This keeps the simulation's own operator from completing the upgrade.
            cluster.IsReserved = true;
            await script(cluster, service);
            cluster.IsReserved = false;
        },
        seconds: 90,
        firstLevel: firstLevel);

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
