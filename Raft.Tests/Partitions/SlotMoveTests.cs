using System.Text;
using Raft.Actors.Protocol.Serialization;
using Raft.Partitions;
using Raft.Partitions.Messages;
using Raft.Partitions.StateMachine;
using Raft.Tests.Actors.StateMachine.Verifying;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Partitions;

/// <summary>
/// Tests moving key slots between the state machines of two partitions, without actors. Each state machine is restored from
/// its own snapshot before every command.
/// </summary>
public sealed class SlotMoveTests
{
    private static readonly PayloadCodec Codec = new([]);

    private readonly Replica _source = new([1, 2], index: 5000);
    private readonly Replica _target = new([], index: 0);

    [Theory]
    [InlineData("", 910)]
    [InlineData("a", 810)]
    [InlineData("apples", 982)]
    [InlineData("order-17", 458)]
    [InlineData("größe", 845)]
    public void Key_to_slot_mapping_never_changes(string key, int slot) => Assert.Equal(slot, Slots.Of(key));

    [Fact]
    public void Slot_moves_with_its_state_and_timer_while_other_slots_stay_available()
    {
        _source.Write(1, "moves");
        Assert.True(_source.Step(new FreezeSlots(7, [1])).IsDone);
        Assert.Null(_source.Machine.Timers!.GetNextDue(0));
        Assert.True(SlotEnvelope.IsRefusal(_source.Write(1, "too late")));
        Assert.Equal(string.Empty, _source.Write(2, "stays"));
        Assert.False(_target.Step(new ConcludeMove(7, true)).IsDone);

        Assert.True(Copy(7));
        Assert.True(SlotEnvelope.IsRefusal(_target.Write(1, "too early")));
        Assert.True(_target.Step(new ConcludeMove(7, true)).IsDone);

        // The timer was set for 100 ms, and 1 ms of log time elapsed before the key slot was frozen.
        Assert.Equal(_target.Index + 99, _target.Machine.Timers!.GetNextDue(0));
        var timed = Assert.Single(_target.Machine.Timers.GetDue(_target.Index + 99, 0));
        _target.Apply((byte[])timed.Command, extensions: timed.Extensions.ToArray());
        Assert.Equal("moves, expired", _target.Write(1, "goes on"));
    }

    [Fact]
    public void Timer_keeps_its_remaining_time_after_a_reset_and_a_restore()
    {
        _source.Write(1, "backed up");
        using var backup = _source.Machine.TakeBackup(SlotImage.Select([1]), _source.Index, logTime: _source.Index);
        _target.Step(new OpenPartition([1]) { Fence = 20 });

        CanonicalHash.Restore(backup, _target.Machine.BeginRestore());
        new Epoch(EpochCause.Restore, 3, Timestamp: 0, LogTime: 3) { Index = 3 }.StartIn(_target.Machine);

        Assert.Equal(3 + 100, _target.Machine.Timers!.GetNextDue(0));
    }

    [Fact]
    public void Recovered_replica_that_missed_moves_serves_exactly_the_slots_of_the_map()
    {
        _source.Write(1, "kept");
        _source.Step(new FreezeSlots(7, [1]));

        Assert.True(_source.Step(new OpenPartition([1, 3]) { Fence = 20 }).IsDone);
        Assert.True(_source.Step(new OpenPartition([2]) { Fence = 20 }).IsDone);

        Assert.False(_source.Step(new FreezeSlots(19, [1])).IsDone);
        Assert.Equal([1, 3], Enumerable.Range(0, Slots.Count).Where(_source.Machine.Serves));
        Assert.Equal("kept", _source.Write(1, "next"));
    }

    [Fact]
    public void Target_with_an_older_state_machine_version_rejects_the_slot()
    {
        _source.Version = 2;
        _source.Step(new FreezeSlots(7, [1]));

        Assert.False(Copy(7));
        _target.Version = 2;
        Assert.True(Copy(7));
    }

    [Fact]
    public void Slot_whose_snapshot_cannot_be_restored_stays_at_the_source()
    {
        _source.Write(1, "unreadable");
        _source.IsRebuilt = false;
        _source.Step(new FreezeSlots(7, [1]));

        Assert.True(Copy(7));
        var check = PartitionJson.Write<PartitionQuery>(new CheckSlotCopy(ReadChunk(7, 0).Copy));
        Assert.Throws<FormatException>(() => _target.Machine.Query(check));
        _source.Step(new ConcludeMove(7, false));
        Assert.Equal("unreadable", _source.Write(1, "goes on"));
    }

    [Theory]
    [InlineData("")]
    [InlineData("null")]
    [InlineData("{}")]
    [InlineData("""{"$type":"freeze","Move":1}""")]
    [InlineData("""{"$type":"freeze","Move":1,"Slots":null}""")]
    [InlineData("""{"$type":"freeze","Move":1,"Slots":[1,4096]}""")]
    [InlineData("""{"$type":"take","Chunk":null}""")]
    [InlineData("""{"$type":"split","Id":0}""")]
    [InlineData("""{"$type":"use","Server":null,"Use":1}""")]
    public void Malformed_command_leaves_the_partition_and_the_map_unchanged(string text)
    {
        var (bytes, map) = (Encoding.UTF8.GetBytes(text), new MapMachine());

        _source.Apply(bytes);
        map.Apply(new Command(1, 1, bytes, null, default, 0));

        Assert.True(_source.Machine.Serves(1));
        Assert.Equal(0, map.Map.Generation);
    }

    [Fact]
    public void Partition_and_map_groups_reject_a_manual_restore_of_their_own_snapshot() => Assert.All<IStateMachine>(
        [_source.Machine, new MapMachine()],
        static machine =>
        {
            using var snapshot = machine.TakeSnapshot();
            using var restore = machine.BeginRestore();
            restore.Add(snapshot.Blocks().First());
            Assert.Throws<NotSupportedException>(restore.Check);
        });

    [Fact]
    public void Slots_cannot_share_a_state_machine_instance()
    {
        var only = new Note();

        var refusal = Assert.Throws<RaftConfigurationException>(() => new PartitionMachine(() => only, Codec));

        Assert.Contains("one instance", refusal.Message);
    }

    private bool Copy(long move)
    {
        for (var offset = 0L; ;)
        {
            var install = new InstallSlotChunk(ReadChunk(move, offset));
            var response = _target.Step(install);
            Assert.Equal(response, _target.Step(install));
            if (response.IsDone || response.Taken == offset)
            {
                return response.IsDone;
            }

            offset = response.Taken;
        }
    }

    private SlotChunk ReadChunk(long move, long offset)
    {
        var read = PartitionJson.Write<PartitionQuery>(new ReadSlotChunk(move, offset, 20));
        var chunk = PartitionJson.Read<SlotChunk>(_source.Machine.Query(read));
        return chunk.Copy.IsPartial ? ReadChunk(move, offset) : chunk;
    }

    /// <summary>A partition replica whose log time equals its log index.</summary>
    private sealed class Replica
    {
        public Replica(ImmutableArray<int> slots, long index)
        {
            Index = index;
            Step(new OpenPartition(slots));
        }

        public PartitionMachine Machine { get; private set; } = new(static () => new Note(), Codec);

        public long Index { get; private set; }

        public int Version { get; set; }

        public bool IsRebuilt { get; set; } = true;

        public StepResult Step(PartitionCommand command) => PartitionJson.Read<StepResult>(Apply(PartitionJson.Write(command)));

        public object? Write(int slot, string text) => Apply(default, text, SlotEnvelope.Wrap(slot, []));

        public object? Apply(ReadOnlyMemory<byte> bytes, object? value = null, byte[]? extensions = null)
        {
            if (IsRebuilt)
            {
                using var snapshot = Machine.TakeSnapshot();
                Machine = new PartitionMachine(static () => new Note(), Codec);
                using var restore = Machine.BeginRestore();
                foreach (var block in snapshot.Blocks())
                {
                    restore.Add(block);
                }

                restore.Complete();
            }

            return Machine.Apply(new Command(++Index, 1, bytes, value, extensions, 0) { LogTime = Index, Version = Version });
        }
    }

    /// <summary>A state machine that holds a string, which expires after 100 ms.</summary>
    private sealed class Note : IStateMachine, ITimedStateMachine
    {
        private Saved _state = new(string.Empty, 0);

        public TimedCommand? Next => new(_state.Due, ", expired"u8.ToArray());

        public object? Apply(in Command command)
        {
            var before = _state.Text;
            _state = new(command.Value as string ?? before + Encoding.UTF8.GetString(command.Bytes.Span), command.LogTime + 100);
            return before;
        }

        public object? Query(object query) => _state.Text;

        public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(_state);

        public IStateMachineRestore BeginRestore() =>
            JsonSnapshot.Restore<Saved>(saved => _state = saved.Text == "unreadable" ? throw new FormatException() : saved);
    }

    private sealed record Saved(string Text, long Due);
}
