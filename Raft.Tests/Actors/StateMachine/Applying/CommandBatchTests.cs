using Raft.Actors.StateMachine.Applying;

namespace Raft.Tests.Actors.StateMachine.Applying;

public sealed class CommandBatchTests
{
    [Fact]
    public void Commands_are_applied_individually_when_ApplyBatch_is_not_implemented()
    {
        var machine = new NonBatchingMachine();
        var batch = BatchOf(7, 8, 9);

        Assert.Null(batch.ApplyTo(machine));

        Assert.Equal([7L, 8L, 9L], machine.Applied);
        Assert.Equal([7L, 8L, 9L], batch.Results.ToArray());
    }

    [Fact]
    public void Commands_are_applied_in_one_call_when_ApplyBatch_is_implemented()
    {
        var machine = new BatchingMachine();
        var batch = BatchOf(7, 8, 9);

        Assert.Null(batch.ApplyTo(machine));

        Assert.Equal([3], machine.BatchSizes);
        Assert.Equal([7L, 8L, 9L], batch.Results.ToArray());
    }

    [Fact]
    public void Fault_in_Apply_identifies_the_failed_command()
    {
        var machine = new NonBatchingMachine { FailingIndex = 8 };

        var fault = BatchOf(7, 8, 9).ApplyTo(machine);

        Assert.Equal((8, 3, 8), (fault!.Index, fault.Term, fault.LastIndex));
        Assert.Equal("8 is bad", fault.Cause.Message);
        Assert.Equal([7L], machine.Applied);
    }

    [Fact]
    public void Fault_in_ApplyBatch_covers_the_whole_batch()
    {
        var fault = BatchOf(7, 8, 9).ApplyTo(new BatchingMachine { FailingIndex = 8 });

        Assert.Equal((7, 3, 9), (fault!.Index, fault.Term, fault.LastIndex));
    }

    [Fact]
    public void Empty_batch_does_not_call_the_state_machine()
    {
        var machine = new BatchingMachine();

        Assert.Null(new CommandBatch(static result => result).ApplyTo(machine));

        Assert.Empty(machine.BatchSizes);
    }

    [Fact]
    public void Cleared_batch_can_be_reused()
    {
        var machine = new NonBatchingMachine();
        var batch = BatchOf(1, 2, 3, 4);
        Assert.Null(batch.ApplyTo(machine));

        batch.Clear();

        Assert.True(batch.Results.IsEmpty);
        batch.Add(CommandAt(5));
        Assert.Null(batch.ApplyTo(machine));
        Assert.Equal([1L, 2L, 3L, 4L, 5L], machine.Applied);
        Assert.Equal([5L], batch.Results.ToArray());
    }

    [Fact]
    public void ApplyBatch_gets_fewer_commands_after_large_results()
    {
        var machine = new BatchingMachine();
        var batch = new CommandBatch(static _ => new byte[2_000_000]);
        batch.Add(CommandAt(1));
        Assert.Null(batch.ApplyTo(machine));
        batch.Clear();
        batch.Add(CommandAt(2));
        batch.Add(CommandAt(3));

        Assert.Null(batch.ApplyTo(machine));

        Assert.Equal([1, 1], machine.BatchSizes);
    }

    private static CommandBatch BatchOf(params long[] indexes)
    {
        var batch = new CommandBatch(static result => result);
        foreach (var index in indexes)
        {
            batch.Add(CommandAt(index));
        }

        return batch;
    }

    private static Command CommandAt(long index) => new(index, 3, default, null, default, 0);

    private class NonBatchingMachine : IStateMachine
    {
        public long FailingIndex { get; init; }

        public List<long> Applied { get; } = [];

        public object? Apply(in Command command)
        {
            if (command.Index == FailingIndex)
            {
                throw new InvalidOperationException($"{FailingIndex} is bad");
            }

            Applied.Add(command.Index);
            return command.Index;
        }

        public object? Query(object query) => throw new NotSupportedException();

        public IStateMachineSnapshot TakeSnapshot() => throw new NotSupportedException();

        public IStateMachineRestore BeginRestore() => throw new NotSupportedException();
    }

    private sealed class BatchingMachine : NonBatchingMachine, IStateMachine
    {
        public List<int> BatchSizes { get; } = [];

        public void ApplyBatch(ReadOnlySpan<Command> commands, Span<object?> results)
        {
            BatchSizes.Add(commands.Length);
            for (var i = 0; i < commands.Length; i++)
            {
                results[i] = Apply(in commands[i]);
            }
        }
    }
}
