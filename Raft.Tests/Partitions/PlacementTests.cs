using Raft.Partitions;
using Raft.Partitions.Client;
using Raft.Partitions.Messages;
using Raft.Simulation.Product;
using Raft.TestKit.Partitioned;
using Raft.TestKit.World;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Partitions;

/// <summary>
/// Tests the placement of leaders and replicas, with real replica managers, planners and nodes in virtual time.
/// </summary>
public sealed class PlacementTests
{
    private readonly SimulatedWorld _world = new(1, new Trace(keepsText: false));
    private PartitionedState _state = null!;
    private PartitionRules _rules = null!;
    private Action<object, Action<object>> _send = null!;

    private IEnumerable<string?> Leaders => _state.Map.Partitions.Select(one => _state.LeaderOf(one.Id)?.Id.Value);

    private IEnumerable<string> Replicas => _state.Map.Partitions.SelectMany(static one => one.Replicas);

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Restarted_server_regains_leaderships_but_recently_elected_leaders_stay_a_minute()
    {
        Start(new PartitionPlan(3, 6));
        RunUntilWithin(15, () => AreBalanced(Leaders, 3));

        _state.Processes[0].Kill();
        RunUntilWithin(5, () => !Leaders.Contains(null));
        var terms = Terms();
        _state.Processes[0].StartProcess();

        // Only partitions that still have their first leader, from term 2, may transfer leadership within the first minute.
        RunUntilWithin(120, () => AreBalanced(Leaders, 3));
        Assert.All(Terms(), (term, at) => Assert.True(term == terms[at] || terms[at] == 2 || _world.Elapsed.TotalMinutes > 1));

        List<long> Terms() => [.. _state.Map.Partitions.Select(one => _state.LeaderOf(one.Id)!.Observe()!.Value.Term)];
    }

    [Fact]
    public void Server_marked_NoLeaders_transfers_its_leaderships_immediately()
    {
        Start(new PartitionPlan(3, 6));
        RunUntilWithin(15, () => AreBalanced(Leaders, 3));

        Request(new Apply(PartitionJson.Write<MapCommand>(new SetUse("n2", ServerUse.NoLeaders))));

        RunUntilWithin(6, () => !Leaders.Contains("n2") && AreBalanced(Leaders, 2));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Leaders_of_two_busy_partitions_move_to_different_servers()
    {
        Start(new PartitionPlan(3, 6) { Settings = new() { MinLeadership = TimeSpan.FromSeconds(2) } });
        RunUntilWithin(15, () => AreBalanced(Leaders, 3));
        var busy = _state.Map.Partitions.Select(static one => one.Id).Where(id => _state.LeaderOf(id)!.Id.Value == "n1").ToList();

        busy.ForEach(id => Write(_state.Map.SlotsOf(id)[0], TimeSpan.FromMilliseconds(7)));

        RunUntilWithin(20, () => AreBalanced(Leaders, 3) && _state.LeaderOf(busy[0])!.Id != _state.LeaderOf(busy[1])!.Id);
    }

    [Fact]
    public void Server_with_a_slow_disk_loses_its_leaderships()
    {
        Start(new PartitionPlan(3, 3) { Settings = new() { MinLeadership = TimeSpan.FromSeconds(2) } });
        RunUntilWithin(15, () => AreBalanced(Leaders, 3));
        _state.Map.Partitions.ToList().ForEach(one => Write(_state.Map.SlotsOf(one.Id)[0], TimeSpan.FromMilliseconds(100)));

        // The write time is below raft.journal.stall-timeout, so no leader steps down on its own.
        foreach (var replica in _state.Processes[0].Running)
        {
            replica.Disk.Faults = new() { WriteTime = TimeSpan.FromSeconds(1.2) };
        }

        RunUntilWithin(20, () => !Leaders.Contains("n1") && !Leaders.Contains(null));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Replicas_move_to_a_new_server_and_off_a_dead_one_and_stay_spread_across_zones()
    {
        Start(new PartitionPlan(7, 6) { Spare = 1, Zones = 3, Settings = new() { ReplaceAfter = TimeSpan.FromSeconds(10) } });
        Assert.True(AreBalanced(Replicas, 6));

        Request(new AddVoter(_state.Processes[6].Id, _state.Processes[6].Address));
        RunUntilWithin(40, () =>
        {
            Assert.InRange(Replicas.Count(), 18, 19);
            return _state.IsSettled && Replicas.Count(static server => server == "n7") == 2;
        });
        _state.Processes[1].Kill();
        RunUntilWithin(60, () => _state.IsSettled && !Replicas.Contains("n2"));

        Assert.All(_state.Map.Partitions, one => Assert.Equal(
            ["zone-0", "zone-1", "zone-2"], one.Replicas.Select(id => _state.Map.FindServer(id)!.Zone).Order()));
    }

    [Fact]
    public void Removal_is_refused_until_the_server_is_drained()
    {
        Start(new PartitionPlan(4, 3));
        var remove = new RemoveServer(new ServerId("n1"));

        Assert.Contains("partition use n1 none", Assert.IsAssignableFrom<RaftFailure>(ResponseTo(remove)).Message);
        Assert.True(_state.Map.FindServer("n1")!.IsMember);

        Request(new Apply(PartitionJson.Write<MapCommand>(new SetUse("n1", ServerUse.None))));
        RunUntilWithin(60, () => _state.IsSettled && !Replicas.Contains("n1"));
        Assert.IsType<ConfigurationChanged>(ResponseTo(remove));

        object? ResponseTo(IRaftRequest request)
        {
            object? response = null;
            _send(new ClientRequest(request), received => response = received);
            RunUntilWithin(60, () => response is not null);
            return response;
        }
    }

    [Fact]
    public void Surplus_replica_is_drained_without_a_replacement()
    {
        Start(new PartitionPlan(4, 1));
        var surplus = new WantReplicas(1, _state.Map.Find(1)!.Changed, ["n1", "n2", "n3", "n4"]);
        Request(new Apply(PartitionJson.Write<MapCommand>(surplus)));
        RunUntilWithin(20, () => _state.IsSettled && Replicas.Count() == 4);

        Request(new Apply(PartitionJson.Write<MapCommand>(new SetUse("n1", ServerUse.None))));

        RunUntilWithin(20, () => _state.IsSettled && !Replicas.Contains("n1"));
    }

    [Fact]
    public void Forcibly_removed_server_leaves_all_partitions()
    {
        Start(new PartitionPlan(4, 3));

        Request(new RemoveServer(new ServerId("n1")) { Force = true });

        RunUntilWithin(60, () => _state.IsSettled && _state.Map.FindServer("n1") is null);
        Assert.Equal(9, Replicas.Count());
    }

    private static bool AreBalanced(IEnumerable<string?> servers, int count) =>
        !servers.Contains(null)
        && servers.CountBy(static server => server!).Select(static one => one.Value).ToList() is var counts
        && counts.Count == count && counts.Max() == counts.Min();

    private void Start(PartitionPlan plan)
    {
        var group = new CheckedPartitions(_world, plan);
        (_state, _rules) = (group.State, group.Rules);
        _send = _state.StartClient();
        RunUntilWithin(20, () => _state.IsSettled);
    }

    private void Request(IRaftRequest request) => _send(new ClientRequest(request), static _ => { });

    private void Write(int slot, TimeSpan interval) => _world.Schedule(interval, null, () =>
    {
        _send(new SlotRequest(slot, new ClientRequest(new Apply(1L))), static _ => { });
        Write(slot, interval);
    });

    private void RunUntilWithin(int seconds, Func<bool> condition)
    {
        for (var end = _world.Elapsed + TimeSpan.FromSeconds(seconds); !condition();)
        {
            Assert.True(_world.Elapsed < end, $"leaders: {string.Join(' ', Leaders)}; replicas: {string.Join(' ', Replicas)}");
            _world.RunUntil(_world.Elapsed + TimeSpan.FromMilliseconds(100));
            Assert.Empty(_rules.Violations);
        }
    }
}
