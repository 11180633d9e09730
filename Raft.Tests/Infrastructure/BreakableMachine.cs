using System.Collections.Concurrent;

namespace Raft.Tests.Infrastructure;

/// <summary>A <see cref="RecordingStateMachine"/> whose snapshots and restores report each call to a hook.</summary>
internal sealed class BreakableMachine(ConcurrentQueue<string> applied) : IStateMachine
{
    private static readonly byte[] Padding = new byte[1024 * 1024];

    private readonly RecordingStateMachine _inner = new(applied);

    /// <summary>Receives "take", "blocks", "begin", "add" or "complete".</summary>
    public required Action<string> OnCall { get; init; }

    /// <summary>The size of the blocks that enlarge each snapshot, and that a restore ignores.</summary>
    public int PaddingMebibytes { get; init; }

    public object? Apply(in Command command) => _inner.Apply(in command);

    public object? Query(object query) => _inner.Query(query);

    public IStateMachineSnapshot TakeSnapshot()
    {
        OnCall("take");
        return new Snapshot(_inner.TakeSnapshot(), this);
    }

    public IStateMachineRestore BeginRestore()
    {
        OnCall("begin");
        return new Restore(_inner.BeginRestore(), OnCall);
    }

    private sealed class Snapshot(IStateMachineSnapshot inner, BreakableMachine machine) : IStateMachineSnapshot
    {
        public IEnumerable<ReadOnlyMemory<byte>> Blocks()
        {
            machine.OnCall("blocks");
            return inner.Blocks().Concat(Enumerable.Repeat<ReadOnlyMemory<byte>>(Padding, machine.PaddingMebibytes));
        }

        public void Dispose() => inner.Dispose();
    }

    private sealed class Restore(IStateMachineRestore inner, Action<string> onCall) : IStateMachineRestore
    {
        public void Add(ReadOnlyMemory<byte> block)
        {
            onCall("add");
            if (block.Length < Padding.Length)
            {
                inner.Add(block);
            }
        }

        public void Check() => inner.Check();

        public void Complete()
        {
            onCall("complete");
            inner.Complete();
        }

        public void Dispose() => inner.Dispose();
    }
}
