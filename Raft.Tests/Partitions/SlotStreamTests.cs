using Raft.Actors.Protocol.Serialization;
using Raft.Actors.Storage.Snapshots;
using Raft.Partitions.Messages;
using Raft.Partitions.StateMachine;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Partitions;

/// <summary>Tests that a large slot moves between the state machines of two partitions in bounded steps and memory.</summary>
public sealed class SlotStreamTests : IDisposable
{
    private const int Move = 7;
    private const int BlockBytes = 100_000;
    private const int ChunkBytes = 256 * 1024;

    private readonly TemporaryDirectory _directory = new();
    private readonly PartitionMachine _source;
    private PartitionMachine _target;
    private long _index;
    private int _blocksSerialized;
    private int _blocksRestored;
    private bool _isRestoreBroken;
    private bool _isSnapshotBroken;

    public SlotStreamTests()
    {
        (_source, _target) = (CreateMachine(), CreateMachine());
        Step(_source, new OpenPartition([1]));
        Step(_target, new OpenPartition([2]));
    }

    [Fact]
    public void Chunk_is_stored_as_its_bytes_and_one_without_a_header_is_no_command()
    {
        var chunk = new SlotChunk(new SlotCopyId(Move, 1000, "hash", 0), 0, Enumerable.Repeat((byte)0xF7, 1000).ToArray());

        var command = PartitionJson.Write<PartitionCommand>(new InstallSlotChunk(chunk));

        Assert.InRange(command.Length, 1000, 1100);
        Assert.Equal(chunk.Bytes, Assert.IsType<InstallSlotChunk>(PartitionJson.Read<PartitionCommand>(command)).Chunk.Bytes);
        Assert.Null(PartitionJson.TryRead<PartitionCommand>(command[..20]));
        Assert.Null(PartitionJson.TryRead<PartitionCommand>(command[^1000..]));
        Assert.Null(PartitionJson.TryRead<Members>(command));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Slot_beyond_256_MiB_moves_in_steps_that_each_take_little_time_and_memory()
    {
        const int Blocks = 2700;
        Freeze(Blocks);

        for (var result = new StepResult(false); !result.IsDone;)
        {
            var (allocated, blocks) = (GC.GetAllocatedBytesForCurrentThread(), _blocksSerialized + _blocksRestored);
            result = CopyChunk(result.Taken);
            Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - allocated, 0, 8 << 20);
            Assert.InRange(_blocksSerialized + _blocksRestored - blocks, 0, 24);
        }

        Assert.Equal((Blocks, Blocks), (_blocksSerialized, _blocksRestored));
        Assert.Equal(Blocks, ConcludeAndQuery());
        Assert.Equal(Blocks, _blocksRestored);
        Assert.Empty(Directory.GetFiles(_directory.Path));
    }

    [Fact]
    public void Recovered_target_keeps_a_complete_copy_whose_conclusion_it_lacks()
    {
        Freeze(5);
        CopyUpTo(long.MaxValue);

        Assert.True(Step(_target, new OpenPartition([1, 2]) { Fence = 1000 }).IsDone);

        Assert.Equal(5, SetBlocks(_target, 0));
    }

    [Fact]
    public void Snapshot_from_the_middle_of_a_copy_outlives_the_move_and_lets_a_replica_continue()
    {
        Freeze(50);
        var taken = CopyUpTo(3 * Spool.HeadBytes);
        using var snapshot = _target.TakeSnapshot();
        CopyUpTo(long.MaxValue, taken);
        Assert.Equal(50, ConcludeAndQuery());

        _target = CreateMachine();
        using (var restore = _target.BeginRestore())
        {
            foreach (var block in snapshot.Blocks())
            {
                restore.Add(block);
            }

            restore.Complete();
        }

        CopyUpTo(long.MaxValue, taken);
        Assert.Equal(50, ConcludeAndQuery());
    }

    [Fact]
    public void Restore_that_throws_fails_the_check_but_no_command()
    {
        Freeze(5);
        _isRestoreBroken = true;

        CopyUpTo(long.MaxValue);

        Assert.Throws<FormatException>(() => Query<StepResult>(_target, new CheckSlotCopy(CopyId())));
        Assert.True(Step(_target, new ConcludeMove(Move, IsCommitted: false)).IsDone);
    }

    [Fact]
    public void Snapshot_that_throws_midway_is_not_mistaken_for_a_complete_copy()
    {
        Freeze(50);
        CopyChunk(0);
        _isSnapshotBroken = true;
        Assert.Throws<FormatException>(() => CopyChunk(0));
        _isSnapshotBroken = false;

        CopyUpTo(long.MaxValue);

        Assert.Equal(50, ConcludeAndQuery());
    }

    public void Dispose() => _directory.Dispose();

    private static T Query<T>(PartitionMachine machine, PartitionQuery query)
        where T : class => PartitionJson.Read<T>(machine.Query(PartitionJson.Write(query)));

    private PartitionMachine CreateMachine() =>
        new(() => new Generated(this), new PayloadCodec([])) { SpoolDirectory = _directory.Path };

    private StepResult Step(PartitionMachine machine, PartitionCommand command) =>
        PartitionJson.Read<StepResult>(machine.Apply(new Command(++_index, 1, PartitionJson.Write(command), null, default, 0)));

    private object? SetBlocks(PartitionMachine machine, int blocks) =>
        machine.Apply(new Command(++_index, 1, default, blocks, SlotEnvelope.Wrap(1, []), 0));

    private void Freeze(int blocks)
    {
        SetBlocks(_source, blocks);
        Step(_source, new FreezeSlots(Move, [1]));
    }

    private SlotCopyId CopyId() => Query<SlotChunk>(_source, new ReadSlotChunk(Move, 0, ChunkBytes)).Copy;

    private StepResult CopyChunk(long offset)
    {
        var chunk = Query<SlotChunk>(_source, new ReadSlotChunk(Move, offset, ChunkBytes));
        if (chunk.Copy.IsPartial)
        {
            return new StepResult(false, offset);
        }

        var result = Step(_target, new InstallSlotChunk(chunk));
        Assert.True(result.Taken > offset);
        return result;
    }

    private long CopyUpTo(long length, long offset = 0)
    {
        var result = new StepResult(false, offset);
        while (!result.IsDone && result.Taken < length)
        {
            result = CopyChunk(result.Taken);
        }

        return result.Taken;
    }

    private object? ConcludeAndQuery()
    {
        Assert.True(Query<StepResult>(_target, new CheckSlotCopy(CopyId())).IsDone);
        Assert.True(Step(_target, new ConcludeMove(Move, IsCommitted: true)).IsDone);
        return SetBlocks(_target, 0);
    }

    /// <summary>A state machine whose state is a number of blocks, which its snapshot generates and its restore checks.</summary>
    private sealed class Generated(SlotStreamTests test) : IStateMachine, IStateMachineSnapshot, IStateMachineRestore
    {
        private int _blocks;

        public object? Apply(in Command command)
        {
            (var before, _blocks) = (_blocks, (int)command.Value!);
            return before;
        }

        public object? Query(object query) => _blocks;

        public IStateMachineSnapshot TakeSnapshot() => new Generated(test) { _blocks = _blocks };

        public IStateMachineRestore BeginRestore() => this;

        public IEnumerable<ReadOnlyMemory<byte>> Blocks()
        {
            var block = new byte[BlockBytes];
            for (var number = 0; number < _blocks; number++)
            {
                test._blocksSerialized++;
                Array.Fill(block, (byte)number);
                yield return test._isSnapshotBroken ? throw new FormatException() : block;
            }
        }

        public void Add(ReadOnlyMemory<byte> block)
        {
            test._blocksRestored++;
            if (test._isRestoreBroken || block.Span.Count((byte)_blocks++) != BlockBytes)
            {
                throw new FormatException();
            }
        }

        public void Check()
        {
        }

        public void Complete()
        {
        }

        public void Dispose()
        {
        }
    }
}
