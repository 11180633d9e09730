using Raft.Partitions;
using Raft.Partitions.Messages;
using Raft.Partitions.Planning;
using Raft.Simulation.Product;
using Raft.Tests.Actors.Client;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Infrastructure.ScriptedCluster;

namespace Raft.Tests.Partitions;

/// <summary>Tests when a partition counts as lost.</summary>
public sealed class LostPartitionTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", LongTest.Category)]
    public void Merge_ends_after_its_source_has_lost_its_majority_and_its_last_slots(bool isReset) =>
        Run("sharded", 2, async (cluster, service) =>
        {
            var source = service.GroupOf(1);
            var merging = service.Partitions!.MergeAsync(1, 2);
            while (service.DataGroups.Contains(source))
            {
                await cluster.DelayAsync(TimeSpan.Zero);
            }

            RecoveryActions.Lose(source, source[N1]);
            await merging;
            await cluster.DelayAsync(TimeSpan.FromSeconds(5));
            Assert.NotNull(service.State.Map.Move);

            await (isReset ? service.Partitions.ResetAsync(1) : service.Partitions.RecoverAsync(1));

            await cluster.UntilAsync(() => service.State.Map is { Move: null, Partitions: [{ Id: 2, UnfinishedMove: null }] });
            service.IsRecovering = false;
        });

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(false)]
    [InlineData(true)]
    public void One_call_recovers_the_lost_partitions_and_the_map_and_leaves_the_others_alone(bool isMapLost) =>
        Run("sharded", 3, async (cluster, service) =>
        {
            service.IsClosed = true;
            await cluster.UntilAsync(() => service.PendingCalls == 0);
            await cluster.DelayAsync(TimeSpan.FromSeconds(2));
            var owners = service.State.Map.Owners;
            RecoveryActions.Lose(service.GroupOf(1), service.GroupOf(1)[N1]);
            RecoveryActions.Lose(service.GroupOf(2), service.GroupOf(2)[N2]);
            if (isMapLost)
            {
                await RecoveryActions.RecoverMapGroupAsync(service.Root[N1]);
            }

            await cluster.DelayAsync(TimeSpan.FromSeconds(5));

            var map = await service.Partitions!.RecoverAllAsync();

            Assert.False(map.NeedsRebuild);
            Assert.InRange(map.LastRecovery, 1, map.Generation);
            Assert.Equal(owners.AsEnumerable(), map.Owners);
            await cluster.UntilAsync(() => service.DataGroups.TrueForAll(static group => group.Leader is not null));
            Assert.Equal([true, true, false], Enumerable.Range(1, 3).Select(id => WasRecovered(service.GroupOf(id))));
            service.IsRecovering = false;

            static bool WasRecovered(ReplicaGroup group) => group.Leader!.Node!.Value.Term >> TermLimits.ElectionBits > 0;
        });

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Recovery_of_all_fails_while_a_partition_has_a_majority_but_no_leader() =>
        Run("sharded", 3, async (cluster, service) =>
        {
            service.IsClosed = true;
            await cluster.UntilAsync(() => service.PendingCalls == 0);
            await cluster.DelayAsync(TimeSpan.FromSeconds(2));
            var network = service.State.NetworkOf(1);
            var voters = service.GroupOf(1).Voters.ConvertAll(static voter => voter.Id);
            var links = voters.SelectMany((from, index) => voters.Skip(index + 1).Select(to => (From: from, To: to))).ToList();
            RecoveryActions.Lose(service.GroupOf(2), service.GroupOf(2)[N2]);
            links.ForEach(link => network.Cut(link.From, link.To));
            await cluster.DelayAsync(TimeSpan.FromSeconds(10));

            var error = await Assert.ThrowsAsync<RaftRequestException>(() => service.Partitions!.RecoverAllAsync());

            // Partition 2 was recovered, so the caller must not be told that nothing was done.
            Assert.Equal(RaftOutcome.Unknown, error.Outcome);
            Assert.Contains("have no leader: 1.", error.Message, StringComparison.Ordinal);
            links.ForEach(link => network.Heal(link.From, link.To));
            service.IsRecovering = false;
        });

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Recovery_waits_while_the_chosen_survivor_has_an_older_disk() =>
        Run("sharded", 1, async (cluster, service) =>
        {
            var group = service.GroupOf(1);
            var older = group[N1];
            service.ProcessOf(N1).Kill();
            service.State.MountEmptyDisk(older.Server);
            service.ProcessOf(N1).StartProcess();
            await cluster.DelayAsync(TimeSpan.FromSeconds(10));
            service.IsClosed = true;
            await cluster.UntilAsync(() => service.PendingCalls == 0);
            await cluster.DelayAsync(TimeSpan.FromSeconds(2));
            var chosen = group[N1];
            RecoveryActions.Lose(group, chosen);
            await cluster.DelayAsync(TimeSpan.FromSeconds(5));

            await service.Partitions!.RecoverAsync(1, N1.Value);
            RecoveryActions.Remount(older);
            await cluster.DelayAsync(TimeSpan.FromSeconds(10));

            Assert.True(service.State.Map.Find(1)!.IsRecovering);
            Assert.Null(group.Leader);
            var repeated = await Assert.ThrowsAsync<RaftRequestException>(() => service.Partitions.RecoverAsync(1));
            Assert.Contains("already being recovered", repeated.Message, StringComparison.Ordinal);

            // An older copy of the same journal is refused too.
            var seen = service.State.Map.Find(1)!.Chosen!;
            var journal = chosen.Disk.Audit();
            Assert.False(seen.Matches(journal with { Entries = journal.Entries.RemoveAll(entry => entry.Index >= seen.Index) }));

            RecoveryActions.Remount(chosen);
            await cluster.UntilAsync(() => service.State.Map.Find(1) is { IsRecovering: false, Chosen: null });
            service.IsRecovering = false;
        });

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Replica_that_lost_its_disk_and_caught_up_does_not_count_toward_a_majority() =>
        Run("sharded", 1, seconds: 20, script: async (_, service) =>
        {
            var map = service.State.Map;
            using var partition = service.Partitions!.Connect(map, 1);
            var status = await partition.Client.RequestAsync<RaftStatus>(new GetStatus());

            Assert.Null(FindWithSecondReplica(JournalOf(N2)));
            Assert.NotNull(FindWithSecondReplica(new JournalIdentity(7)));

            JournalIdentity JournalOf(ServerId server) => status.Configuration.Find(server)!.Journal;

            LostPartition? FindWithSecondReplica(JournalIdentity journal)
            {
                var survey = new Survey(TimeSpan.Zero);
                survey.Record(1, status with { Role = RaftRole.Follower, ServerId = N1, Journal = JournalOf(N1) });
                survey.Record(1, status with { Role = RaftRole.Follower, ServerId = N2, Journal = journal });
                survey.EndRound(map, TimeSpan.Zero);
                return LostPartition.Find(map, survey, 1, out var _);
            }
        });

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Survivor_without_a_usable_snapshot_is_refused_and_the_partition_can_still_return() =>
        Run("sharded", 1, seconds: 60, script: async (cluster, service) =>
        {
            var group = service.GroupOf(1);
            var survivor = group[N1];
            await cluster.UntilAsync(() => survivor.Node?.Log.BaseIndex > 0);
            var lost = RecoveryActions.Lose(group, survivor);
            for (var chunk = 0; chunk < 1000; chunk++)
            {
                survivor.Disk.Snapshots.Damage(0, isLost: true);
            }

            RecoveryActions.Remount(survivor);
            await cluster.DelayAsync(TimeSpan.FromSeconds(10));

            var chosen = await Assert.ThrowsAsync<RaftRequestException>(() => service.Partitions!.RecoverAsync(1));
            await Assert.ThrowsAsync<RaftRequestException>(() => service.Partitions!.RecoverAsync(1, "n1"));
            await Assert.ThrowsAsync<RaftRequestException>(() => service.Partitions!.RecoverAllAsync());

            Assert.Contains("on n1 could not serve alone: it has no state", chosen.Message);
            Assert.False(service.State.Map.Find(1)!.IsRecovering);
            lost.ForEach(static replica => RecoveryActions.Remount(replica.Old));
            service.IsRecovering = false;
        });

    [Theory]
    [InlineData(1, null)]
    [InlineData(3, 1)]
    public void Migration_waits_until_a_recovered_partition_has_all_its_replicas(int replicas, int? approved)
    {
        ImmutableArray<string> ids = ["n1", "n2", "n3"];
        var map = new PartitionMap
        {
            Servers = [.. ids.Select(static id => new PartitionServer(id, id))],
            Partitions = [new Partition(1) { Replicas = ids[..replicas], IsBootstrapped = true }],
            Owners = [1],
            ApprovedVersion = 0,
        };
        Server[] servers = [.. ids[..replicas].Select(static id => new Server(new(id), $"akka.tcp://raft@{id}:1"))];
        var survey = new Survey(TimeSpan.Zero);
        survey.Record(1, Statuses.Of("n1", RaftRole.Leader, 2, servers) with { SchemaDigest = 7, ConfirmedVersion = 1 });
        survey.EndRound(map, TimeSpan.Zero);
        var plan = new ReleasePlan();
        plan.Next(map, survey, replicas: 3);

        Assert.Equal(approved, (plan.Next(map, survey, replicas: 3) as ApproveVersion)?.Version);
    }

    [Theory]
    [InlineData(10, "n2")]
    [InlineData(11, "n1")]
    public void Survivor_that_cannot_serve_is_chosen_only_if_its_log_is_newer(long lastIndex, string chosen)
    {
        ImmutableArray<string> ids = ["n1", "n2", "n3", "n4", "n5"];
        Server[] servers = [.. ids.Select(static id => new Server(new(id), $"akka.tcp://raft@{id}:1"))];
        var map = new PartitionMap { Partitions = [new Partition(1) { Replicas = ids, IsBootstrapped = true }], Owners = [1] };
        var status = Statuses.Of("n1", RaftRole.Follower, 2, servers);
        var survey = new Survey(TimeSpan.Zero);
        survey.Record(1, status with { LastLogIndex = lastIndex, NotServing = "it has no state" });
        survey.Record(1, status with { LastLogIndex = 10, ServerId = N2 });
        survey.EndRound(map, TimeSpan.Zero);

        Assert.Equal(chosen, LostPartition.Find(map, survey, 1, out _)!.Survivors[0].ServerId.Value);
    }
}
