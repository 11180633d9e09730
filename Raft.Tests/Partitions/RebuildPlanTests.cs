using Raft.Partitions;
using Raft.Partitions.Messages;
using Raft.Partitions.Planning;
using Raft.Partitions.StateMachine;

namespace Raft.Tests.Partitions;

/// <summary>Tests how the owners of the slots are derived from what the partitions of a lost map report.</summary>
public sealed class RebuildPlanTests
{
    private static readonly PartitionMap Map = new()
    {
        LastId = 103,
        RebuildingFrom = 4,
        Servers = [new PartitionServer("a", "address")],
        Partitions = [.. Enumerable.Range(1, 3).Select(static id => new Partition(id) { Replicas = ["a"], Wanted = ["a"] })],
    };

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Interrupted_move_is_committed_only_if_the_target_has_taken_over(bool hasTakenOver)
    {
        var plan = Plan(
            (1, hasTakenOver ? Claim(0, 513, concluded: 9) : Claim(0, 512) with { OpenMove = 9, Received = [512] }),
            (2, Claim(513, 1024, concluded: 5) with { Frozen = [512], OpenMove = 9 }),
            (3, Claim(0, 0)));

        var command = plan.ToCommand();

        Assert.Null(plan.Gap);
        Assert.Equal(hasTakenOver ? 1 : 2, command.Owners[512]);
        Assert.Equal(hasTakenOver, ((OpenPartition)plan.AlignmentOf(1)).Slots.Contains(512));
        Assert.Equal(!hasTakenOver, ((OpenPartition)plan.AlignmentOf(2)).Slots.Contains(512));
    }

    [Theory]
    [InlineData(512, 5, 1)]
    [InlineData(513, 9, 1)]
    [InlineData(512, 9, 2)]
    public void Complete_copy_is_kept_if_the_source_has_an_older_state_or_none(int firstOfSource, long concluded, int owner)
    {
        var target = Claim(0, 512) with { OpenMove = 9, Received = [512] };

        var plan = Plan((1, target), (2, Claim(firstOfSource, 1024, concluded)), (3, Claim(0, 0)));

        Assert.Equal(owner, plan.ToCommand().Owners[512]);
    }

    [Fact]
    public void Server_that_joins_during_a_rebuild_starts_it_again()
    {
        var joined = new Configuration([new Server(new ServerId("a"), "address"), new Server(new ServerId("b"), "other")]);

        var map = MapRules.ApplyConfiguration(Map with { Identity = "map" }, joined);

        Assert.True(map is { IsRecovered: true, IsRebuilding: false, Partitions: [] });
        Assert.NotNull(MapRules.Apply(map, new SetZone("a", "late") { Map = "map" }).Refusal);
    }

    [Fact]
    public void Partition_that_was_reset_is_left_out_although_it_responds()
    {
        var command = Plan((1, Claim(0, 1024, concluded: 30)), (2, Claim(512, 1024, concluded: 5))).ToCommand();

        Assert.Equal([1], command.Owners.Distinct());
        Assert.Equal(1, Assert.Single(command.Partitions).Id);
    }

    [Fact]
    public void Only_silent_partition_gets_the_missing_slots_so_that_it_can_be_recovered()
    {
        var plan = Plan((1, Claim(0, 256)), (3, Claim(512, 1024)));

        Assert.Contains("do not respond: 2; the others hold all but 256", plan.Gap);
        Assert.Equal([1, 2, 3], plan.ToCommand().Owners.Distinct());
    }

    [Fact]
    public void Missing_fixed_partitions_begin_empty_with_their_own_ranges()
    {
        var claims = new Dictionary<int, Ownership> { [1] = Claim(0, 256), [3] = Claim(768, 1024) };

        var command = new RebuildPlan(Map with { IsFixed = true }, claims).ToCommand();

        Assert.Equal([1, 104, 105, 3], command.Owners.Chunk(256).Select(static range => Assert.Single(range.Distinct())));
        Assert.Equal([104, 105], command.Partitions.Where(static one => one.IsReset).Select(static one => one.Id));
    }

    [Fact]
    public void Replicas_from_before_a_recovery_are_deleted_instead_of_adopted()
    {
        (string Id, long Term)[] found = [("survivor", (1L << 32) + 7), ("old", 9), ("older", 8), ("joining", 0)];
        var empty = new PartitionMap
        {
            Owners = [1],
            Servers = [.. found.Select(static one =>
                new PartitionServer(one.Id, "address") { Found = new("map", [4]) { Terms = [one.Term] } })],
        };

        var map = MapRules.Apply(empty, new AdoptReplicas()).Map!;

        Assert.Equal(["survivor", "joining"], map.Find(4)!.Replicas.ToArray());
        Assert.Equal(["old", "older"], map.Servers.Where(static one => one.Discards is [4]).Select(static one => one.Id));
    }

    /// <summary>Product seed 5433.</summary>
    [Fact]
    public void Server_that_left_before_deleting_a_replica_deletes_it_when_it_returns()
    {
        var stays = new Server(new ServerId("a"), "akka.tcp://raft@a:1");
        var returns = new Server(new ServerId("b"), "akka.tcp://raft@b:1");
        var map = new PartitionMap { Servers = [new("a", stays.Address), new("b", returns.Address) { Discards = [4] }] };

        map = MapRules.ApplyConfiguration(map, new Configuration([stays]));
        Assert.Null(map.FindServer("b"));
        map = MapRules.ApplyConfiguration(map, new Configuration([stays, returns]));

        Assert.Equal(4, Assert.Single(map.FindServer("b")!.Discards));
        Assert.Empty(map.Departed);
    }

    [Fact]
    public void Second_rebuild_from_the_same_replicas_skips_the_IDs_issued_after_the_first()
    {
        var now = new DateTimeOffset(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);
        var empty = new PartitionMap { Owners = [1], Servers = [new("a", "address") { Found = new("map", [4]) }] };

        var first = MapRules.Apply(empty, new AdoptReplicas(), now.ToUnixTimeMilliseconds()).Map!;
        var second = MapRules.Apply(empty, new AdoptReplicas(), now.AddMinutes(1).ToUnixTimeMilliseconds()).Map!;

        Assert.InRange(second.LastId, first.LastId + 10, int.MaxValue);
    }

    [Fact]
    public void Recovered_map_keeps_its_last_ID_when_it_is_initialized_again()
    {
        var recovered = MapRules.Forget(Map with { LastId = 500 });

        Assert.Equal(500, MapRules.Apply(recovered, new InitializeMap(2)).Map!.LastId);
    }

    [Fact]
    public void Recovery_is_fenced_above_the_moves_that_a_rolled_back_map_has_forgotten()
    {
        var rolledBack = Map with { Owners = [1], Partitions = [Map.Partitions[0] with { IsBootstrapped = true }] };

        var map = MapRules.Apply(rolledBack, new RecoverPartition(1, 0, "a"), timestamp: 9000).Map!;

        Assert.Equal(9000, OpenPartition.Of(map, map.Find(1)!).Fence);
    }

    [Theory]
    [InlineData(9000, null)]
    [InlineData(7, 9000L)]
    public void Rebuild_continues_above_the_moves_of_the_lost_map_although_the_clock_is_behind(long concluded, long? openMove)
    {
        var plan = Plan((1, Claim(0, 512, concluded) with { OpenMove = openMove }), (2, Claim(512, 1024)), (3, Claim(0, 0)));

        var rebuilt = MapRules.Apply(Map, plan.ToCommand(), timestamp: 50).Map!;

        Assert.Equal(9001, ((OpenPartition)plan.AlignmentOf(2)).Fence);
        Assert.Equal(9001, rebuilt.Generation);
    }

    private static Ownership Claim(int first, int end, long concluded = 0) =>
        new([.. Enumerable.Range(first, end - first)], [], null, concluded, new Members(1, [new Member("a", "address", true)]));

    private static RebuildPlan Plan(params (int Id, Ownership Claim)[] claims) => new(Map, claims.ToDictionary());
}
