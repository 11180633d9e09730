using Raft.Partitions;
using Raft.Partitions.Messages;
using Raft.Partitions.StateMachine;
using Raft.Simulation.Product;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Infrastructure.ScriptedCluster;

namespace Raft.Tests.Partitions;

/// <summary>Tests that the forced recovery of a map's group loses nothing that the partitions hold.</summary>
public sealed class MapRecoveryTests
{
    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Server_of_a_lost_map_cannot_be_removed_before_the_rebuild() => Run("sharded", 1, static (_, service) =>
    {
        var empty = service.State.Map with { Partitions = [new Partition(1)] };
        var silent = empty.Servers[0] with { Zone = null };
        var holder = silent with { Found = new FoundReplicas("lost", [1]) };

        Assert.Null(MapRules.GetRemovalRejection(empty, silent.Id));
        Assert.NotNull(MapRules.GetRemovalRejection(empty with { Servers = [silent] }, silent.Id));
        Assert.NotNull(MapRules.GetRemovalRejection(empty with { Servers = [holder] }, silent.Id));
        return Task.CompletedTask;
    });

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Late_response_of_a_partition_that_was_reset_is_not_a_success() => Run("sharded", 1, async (cluster, service) =>
    {
        var pause = TimeSpan.FromSeconds(8);
        var key = service.Keys[0].Name;
        var rewind = new Rewind(cluster.Now, service.Keys.ToDictionary(static one => one, static _ => Array.Empty<long>()));
        service.Rewinds.Add(rewind);
        service.State.Processes.ForEach(process => process.Pause(2 * pause, withNodes: false));
        service.GroupOf(1).Voters.ForEach(replica => replica.Server.Incarnation!.PausedUntil = (cluster.Now + pause).Ticks);
        var read = service.Partitions!.For(key).ReadAsync(key, ReadConsistency.Stale);

        var reset = new ResetPartition(1, service.State.Map.Find(1)!.Changed);
        await service.Admin.ApplyAsync(PartitionJson.Write<MapCommand>(reset));

        var refused = await Assert.ThrowsAsync<RaftRequestException>(() => read);
        Assert.Equal(RaftOutcome.NotDone, refused.Failure.Outcome);
        rewind.End = cluster.Now;
    });

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(false)]
    [InlineData(true)]
    public void Map_recovered_from_before_a_split_keeps_the_moved_slots(bool losesPartitions) =>
        Run("sharded", 1, async (cluster, service) =>
        {
            await service.Partitions!.SplitAsync(1);
            await cluster.UntilAsync(() => service.State.Map.Find(2)!.IsBootstrapped);
            await MissMovesAsync(service.Root);
            var owners = service.State.Map.Owners;

            await RecoveryActions.RecoverMapAsync(service.Root[N3], losesPartitions ? service.DataGroups : []);

            Assert.Contains(service.Keys, key => service.GroupOf(key).Id == 2);
            Assert.Equal(owners.ToArray(), service.State.Map.Owners.ToArray());
        });

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Source_recovered_from_before_a_split_never_serves_the_moved_slots() =>
        Run("sharded", 1, async (cluster, service) =>
        {
            var source = service.GroupOf(1);
            await service.Partitions!.SplitAsync(1);
            await MissMovesAsync(source);
            var moved = service.Keys.First(key => service.GroupOf(key).Id == 2);

            var recovery = RecoveryActions.RecoverMapAsync(service.Root[N3], [source]);

            await cluster.UntilAsync(() => source.Leader is { IsIntact: true } && service.State.Map.Find(1)!.Replicas is [_]);
            Assert.Empty(service.Peek(source[N3], moved));
            await recovery;
            Assert.Empty(service.Peek(source[N3], moved));
            Assert.Equal(Slots.Count / 2, service.State.Map.SlotsOf(2).Length);
        });

    /// <summary>Cuts the third server's replica of a group off until the split has ended.</summary>
    private static async Task MissMovesAsync(ReplicaGroup group)
    {
        var state = group.Service.State;
        var network = state.NetworkOf(group.Id);

        // The cut is silent. Otherwise it could move the planner to n3, from where it cannot reach this group.
        state.World.Hints = null;
        network.Cut(N1, N3);
        network.Cut(N2, N3);
        await group.Service.Cluster.UntilAsync(() => state.Map is { Reshaping: null, Move: null });
        network.Heal(N1, N3);
        network.Heal(N2, N3);
    }
}
