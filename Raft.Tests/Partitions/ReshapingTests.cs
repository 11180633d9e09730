using Raft.Partitions;
using Raft.Partitions.Client;
using Raft.Partitions.Messages;
using Raft.Partitions.Model;
using Raft.Partitions.StateMachine;
using Raft.TestKit.Partitioned;
using Raft.TestKit.World;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Partitions;

/// <summary>Tests that a split or merge always ends, with the real actors in virtual time.</summary>
public sealed class ReshapingTests
{
    private const string Large = "large";
    private const string Unreadable = "unreadable";
    private const int FirstSlotOfSplit = 171;

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(10);

    private readonly SimulatedWorld _world = new(1, new Trace(false));
    private readonly PartitionedState _state;
    private readonly Action<object, Action<object>> _send;

    public ReshapingTests()
    {
        var plan = new PartitionPlan(Servers: 3, Partitions: 3) { Settings = new PartitionSettings { SlotsPerMove = 64 } };
        _state = new PartitionedState(_world, plan, static _ => new Text());
        _send = _state.StartClient();
        Await(() => _state.IsSettled);
    }

    private PartitionMap Map => _state.Map;

    [Fact]
    public void No_move_starts_from_a_partition_that_is_down()
    {
        _state.SetOutage(3, isDown: true);
        _world.RunUntil(_world.Elapsed + TimeSpan.FromSeconds(5));

        Change(new MergePartitions(3, 1));
        _world.RunUntil(_world.Elapsed + TimeSpan.FromSeconds(30), () => Map.Move is not null);

        Assert.Null(Map.Move);
    }

    [Fact]
    public void Running_client_and_partitions_continue_while_the_map_has_no_quorum()
    {
        Write(slot: 0, "before");

        _state.SetOutage(Partition.MapId, isDown: true);
        _world.RunUntil(_world.Elapsed + TimeSpan.FromSeconds(30));

        Assert.Equal("before", Write(slot: 0, "during"));
        Assert.Equal(string.Empty, Write(Slots.Count - 1, "first in its partition"));
    }

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(3, false)]
    [InlineData(1, false)]
    [InlineData(3, true)]
    [InlineData(1, true)]
    public void Cancelling_a_move_whose_partition_went_down_frees_the_others_and_loses_nothing(int down, bool isCommitted)
    {
        var slot = Map.SlotsOf(3)[0];
        Write(slot, "kept");
        Change(new MergePartitions(3, 1));
        Await(() => Map.Move is { } move && move.IsCommitted == (isCommitted ? true : null));
        _state.SetOutage(down, isDown: true);

        Change(new CancelReshaping());
        Change(new SplitPartition(2));
        Await(() => Map is { Reshaping: null, Move: null });

        Assert.Equal(171, Map.SlotsOf(4).Length);
        Assert.Equal(isCommitted, Map.Find(down)!.UnfinishedMove?.IsCommitted);

        _state.SetOutage(down, isDown: false);
        Await(() => _state.IsSettled);

        Assert.Equal(isCommitted ? 1 : 3, Map.Owners[slot]);
        Assert.Equal("kept", Write(slot, "next"));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Large_slot_moves_alone_so_that_its_neighbours_are_not_frozen_meanwhile()
    {
        const int Slot = FirstSlotOfSplit + 5;
        Write(Slot, Large);

        Change(new SplitPartition(1));
        Await(() => Map.Move is { IsCommitted: true } move && move.Slots.Contains(Slot));

        Assert.Equal([Slot], Map.Move!.Slots.ToArray());
        Await(() => _state.IsSettled);
        Assert.Equal((null, 4), (Map.ReshapingError, Map.Owners[Slot]));
        Assert.Equal(Large, Write(Slot, "small"));
    }

    [Theory]
    [InlineData(3, null)]
    [InlineData(1, null)]
    [InlineData(3, true)]
    [InlineData(1, true)]
    [Trait("Category", LongTest.Category)]
    public void Reset_during_a_move_empties_only_the_lost_partition_which_never_serves_again(int lost, bool? isCommitted)
    {
        var (moving, other) = (Map.SlotsOf(3)[0], Map.SlotsOf(lost)[^1]);
        Write(moving, "moving");
        Write(other, "other");
        Change(new MergePartitions(3, 1));
        Await(() => Map.Move is { } move && move.IsCommitted == isCommitted);
        _state.SetOutage(lost, isDown: true);
        var isMovingLost = Map.Owners[moving] == lost;

        Change(new ResetPartition(lost, Map.Find(lost)!.Changed));
        Await(() => _state.IsSettled);
        _state.SetOutage(lost, isDown: false);
        _world.RunUntil(_world.Elapsed + TimeSpan.FromSeconds(10));

        Assert.Equal((4, string.Empty), (Map.Owners[other], Write(other, "next")));
        Assert.Equal(isMovingLost ? string.Empty : "moving", Write(moving, "next"));
        Assert.All(_state.Processes.Select(process => _state.ServerOf(lost, process.Id)), static replica =>
        {
            Assert.False(replica.IsUp);
            Assert.False(replica.Disk.Durable.Journal.IsNone);
        });

        Change(new MergePartitions(4, 2));
        Await(() => _state.IsSettled);
        Assert.Equal((2, "next"), (Map.Owners[other], Write(other, "last")));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Split_whose_copy_keeps_failing_is_given_up_with_the_reason()
    {
        Write(FirstSlotOfSplit, Unreadable);

        Change(new SplitPartition(1));
        Await(() => _state.IsSettled);

        Assert.Contains("this text cannot be restored", Map.ReshapingError);
        Assert.Equal(Unreadable, Write(FirstSlotOfSplit, "next"));

        Change(new SplitPartition(1));
        Await(() => _state.IsSettled);

        Assert.Null(Map.ReshapingError);
    }

    [Fact]
    public void Emptied_source_of_a_cancelled_move_can_be_retired_once_the_target_has_taken_over()
    {
        var emptied = Map with
        {
            Owners = [.. Map.Owners.Select(static owner => owner == 3 ? 1 : owner)],
            Move = new SlotMove(7, 3, 1, [1023], IsCommitted: true),
        };

        var cancelled = MapRules.Apply(emptied, new CancelReshaping()).Map!;
        var takenOver = MapRules.Apply(cancelled, new FinishMove(1, 7)).Map!;

        Assert.Equal((false, true), (cancelled.IsUnused(3), takenOver.IsUnused(3)));
    }

    private void Await(Func<bool> condition)
    {
        _world.RunUntil(_world.Elapsed + Limit, condition);
        Assert.True(condition(), $"timed out with {Map.Reshaping}, {Map.Move}");
    }

    private void Change(MapCommand command) => Assert.Null(
        PartitionJson.Read<MapResult>(Send(new ClientRequest(new Apply(PartitionJson.Write(command)), Limit))).Refusal);

    /// <summary>Replaces a slot's text, and returns the previous one.</summary>
    private object? Write(int slot, string text) => Send(new SlotRequest(slot, new ClientRequest(new Apply(text), Limit)));

    private object? Send(object request)
    {
        object? response = null;
        _send(request, received => response = received);
        Await(() => response is not null);
        return Assert.IsType<Applied>(response).Result;
    }

    private sealed class Text : IStateMachine
    {
        private static readonly byte[] Whitespace = [.. Enumerable.Repeat((byte)' ', 1 << 20)];

        private string _text = string.Empty;

        public object? Apply(in Command command)
        {
            (var previous, _text) = (_text, (string)command.Value!);
            return previous;
        }

        public object? Query(object query) => _text;

        public IStateMachineSnapshot TakeSnapshot() => _text == Large
            ? new BlockSnapshot([PartitionJson.Write(_text), .. Enumerable.Repeat<ReadOnlyMemory<byte>>(Whitespace, 17)])
            : JsonSnapshot.Of(_text);

        public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<string>(
            text => _text = text == Unreadable ? throw new FormatException("this text cannot be restored") : text);
    }
}
