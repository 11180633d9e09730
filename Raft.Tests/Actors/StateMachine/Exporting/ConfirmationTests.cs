using Raft.Backups;
using Raft.Simulation.Product;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Infrastructure.ScriptedCluster;

namespace Raft.Tests.Actors.StateMachine.Exporting;

/// <summary>Tests that only a state that a majority confirms is passed on as good.</summary>
public sealed class ConfirmationTests
{
    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Backup_from_a_diverged_replica_is_repeated_on_another() =>
        Run("ledger", async (cluster, service) =>
        {
            await DivergeAsync(service.Group.Leader!);

            var backup = await BackupFile.WriteAsync(cluster, [service]);

            Assert.True(backup.IsConfirmed);
            Assert.Empty(backup.Divergences);
        });

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData("dictionary")]
    [InlineData("locks")]
    [InlineData("entities")]
    public void Backup_is_confirmed_by_two_of_three_servers_but_not_by_one(string feature) =>
        Run(feature, async (cluster, service) =>
        {
            cluster.Kill(N3);
            Assert.True((await BackupFile.WriteAsync(cluster, [service])).IsConfirmed);

            cluster.Kill(N2);
            Assert.False((await BackupFile.WriteAsync(cluster, [service], allowsStale: true)).IsConfirmed);
        });

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData("ledger")]
    [InlineData("durable")]
    public void No_majority_alarm_protects_the_only_good_replica_until_a_source_is_chosen(string feature) =>
        Run(feature, seconds: 150, script: async (cluster, service) =>
        {
            var group = service.Group;
            var diverged = group.Leader!;
            var copy = group.Voters.First(voter => voter != diverged);
            var good = group.Voters.Last(voter => voter != diverged);
            await DivergeAsync(diverged);
            await FallBehindAsync(copy);
            cluster.Start(copy.Id);
            await cluster.UntilAsync(() => good.Node?.Integrity.LastCheck?.Outcome == CheckOutcome.NoMajority);

            // The result leaves every log, and every server that remembers it restarts.
            await FallBehindAsync(good);
            cluster.Members.ForEach(cluster.Kill);
            cluster.Members.ForEach(cluster.Start);
            await cluster.DelayAsync(TimeSpan.FromSeconds(15));

            Assert.Equal(CheckOutcome.NoMajority, (await RoutineActions.VerifyAsync(group)).Outcome);
            var removal = await Assert.ThrowsAsync<RaftRequestException>(
                () => service.Admin.RequestAsync<IRaftReply>(new RemoveServer(copy.Id)));
            Assert.Contains("would lose its quorum", removal.Message, StringComparison.Ordinal);
            Assert.DoesNotContain(good.Id, service.Divergences[0].Holders);
            Assert.False((await BackupFile.WriteAsync(cluster, [service])).IsConfirmed);
            Assert.Equal(diverged.Id, (await RoutineActions.VerifyAsync(group, diverged.Id)).Source);
            await cluster.UntilAsync(() => service.Divergences[0].Holders.Contains(good.Id));
            Assert.Equal(service.IsDurable, cluster.Coverage.Counts.ContainsKey("state quarantined"));
        });

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Chosen_source_is_not_removed_before_another_voter_has_its_state() =>
        Run("durable", seconds: 150, script: async (cluster, service) =>
        {
            var group = service.Group;
            var source = group.Leader!;
            await DivergeAsync(source);
            await DivergeAsync(group.Voters.First(voter => voter != source));
            Assert.Equal(CheckOutcome.NoMajority, (await RoutineActions.VerifyAsync(group)).Outcome);

            cluster.Spawn(() => RoutineActions.VerifyAsync(group, source.Id));
            while (source.Node?.Integrity.LastCheck?.Outcome != CheckOutcome.Outvoted)
            {
                await cluster.DelayAsync(TimeSpan.FromMilliseconds(1));
            }

            // The client retries until the removal is allowed.
            await service.Admin.RequestAsync<IRaftReply>(new RemoveServer(source.Id));
            Assert.Contains(group.Replicas, other =>
                other != source && other.Node?.Integrity is { Repairs: 1, IsIsolated: false });
        });

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData("ledger")]
    [InlineData("durable")]
    public void Choosing_the_leader_revives_a_group_whose_quorum_depends_on_a_withheld_snapshot(string feature) =>
        Run(feature, seconds: 150, script: async (cluster, service) =>
        {
            var group = service.Group;
            var leader = group.Leader!;
            var failed = group.Voters.First(voter => voter != leader);
            var lagging = group.Voters.Last(voter => voter != leader);
            await DivergeAsync(failed);
            await DivergeAsync(lagging);
            Assert.Equal(CheckOutcome.NoMajority, (await RoutineActions.VerifyAsync(group)).Outcome);
            await cluster.UntilAsync(() => lagging.Node?.Integrity.LastCheck?.Outcome == CheckOutcome.NoMajority);
            await FallBehindAsync(lagging);
            cluster.Start(lagging.Id);
            await cluster.DelayAsync(TimeSpan.FromSeconds(5));
            cluster.Kill(failed.Id);
            await cluster.DelayAsync(TimeSpan.FromSeconds(5));
            var stuckAt = leader.Node!.Value.LastApplied;

            var refusal = await Assert.ThrowsAsync<RaftRequestException>(() => RoutineActions.VerifyAsync(group, lagging.Id));
            await RoutineActions.VerifyAsync(group, leader.Id);

            Assert.Contains($"choose {leader.Id} as the source", refusal.Message, StringComparison.Ordinal);
            Assert.True(lagging.Node!.Value.LastApplied > stuckAt);
            Assert.Equal(service.IsDurable, cluster.Coverage.Counts.ContainsKey("state quarantined"));
            cluster.Start(failed.Id);
        });

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Source_can_be_chosen_although_a_withheld_replica_does_not_know_the_leader() =>
        Run("ledger", seconds: 90, spare: 1, script: async (cluster, service) =>
        {
            var group = service.Group;
            var added = cluster.Servers[3];
            await DivergeAsync(group[N1]);
            await DivergeAsync(group[N2]);
            await RoutineActions.VerifyAsync(group);
            await FallBehindAsync(group[N3]);
            cluster.Members.Add(added);
            await cluster.UntilAsync(() => Runbook.HasWantedMembers(service));
            await service.Admin.RequestAsync<IRaftReply>(new TransferLeadership(added));
            cluster.Start(N3);
            await cluster.DelayAsync(TimeSpan.FromSeconds(10));
            cluster.Kill(N3);
            cluster.Start(N3);
            await cluster.DelayAsync(TimeSpan.FromSeconds(10));

            Assert.Equal(added, (await RoutineActions.VerifyAsync(group, added)).Source);
        });

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Dry_run_does_not_cancel_a_concurrent_restore_of_the_same_backup() => Run("locks", async (cluster, service) =>
    {
        var backup = await BackupFile.WriteAsync(cluster, [service]);
        var client = new BackupClient([service.Backup]);
        var dryRun = client.RestoreAsync(new MemoryStream(backup.Bytes), new RestoreOptions { IsDryRun = true });
        await cluster.DelayAsync(TimeSpan.FromMilliseconds(50));

        await client.RestoreAsync(new MemoryStream(backup.Bytes));

        await dryRun;
    });

    [Fact]
    public void Verify_reports_damage_that_the_stored_hashes_hide() => Run("entities", async (cluster, service) =>
    {
        service.IsClosed = true;
        await cluster.DelayAsync(TimeSpan.FromSeconds(3));
        var damaged = service.Group.Voters.FindAll(voter => voter != service.Group.Leader);
        damaged.ForEach(replica => replica.DamagedAt = cluster.Now);

        var check = await service.Admin.VerifyReplicasAsync();

        Assert.NotEqual(CheckOutcome.Consistent, check.Outcome);
        await cluster.UntilAsync(() => damaged.TrueForAll(static replica => replica.DamagedAt is null));
    });

    [Fact]
    public void Verify_with_a_server_down_names_it_even_if_an_attempt_gets_the_whole_timeout() =>
        Run("ledger", async (cluster, service) =>
        {
            var down = service.Group.Voters.First(voter => voter != service.Group.Leader).Id;
            var settings = service.Admin.Settings with { AttemptTimeout = service.Admin.Settings.Timeout };
            var client = RaftClient.Start(cluster.World.System, settings, "gateway");
            await cluster.PauseAsync();
            cluster.Kill(down);

            var check = await client.VerifyReplicasAsync();

            Assert.Equal(down, Assert.Single(check.Replicas, static replica => replica.Hash is null).ServerId);
        });

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Backup_fails_at_once_if_no_replica_can_store_its_state() =>
        Run("ledger", async (cluster, service) =>
        {
            var ledger = (LedgerService)service;
            var start = cluster.Now;
            ledger.IsUnstorable = static _ => true;

            var failure = await Assert.ThrowsAsync<BackupException>(() => BackupFile.WriteAsync(cluster, [service]));

            Assert.Contains("a member has no serializer", failure.Message, StringComparison.Ordinal);
            Assert.InRange(cluster.Now - start, TimeSpan.Zero, TimeSpan.FromSeconds(2));
            ledger.IsUnstorable = static replica => replica == replica.Group.Leader;
            Assert.True((await BackupFile.WriteAsync(cluster, [service])).IsConfirmed);
            ledger.IsUnstorable = static _ => false;
        });
}
