using Raft.TestKit.World;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Partitions;

/// <summary>
/// The register that serves as the state machine of one key slot in a partitioned group. A write returns the previous value,
/// so the history reveals a lost or repeated write. Each snapshot has random padding, so that chunks from different replicas'
/// snapshots cannot be combined.
/// </summary>
internal sealed class SlotRegister(SeededRandom random, Action<string> reportViolation) : IStateMachine
{
    private long _value;
    private long _index;
    private long _time;

    public object? Apply(in Command command)
    {
        if (command.Index <= _index || command.LogTime < _time)
        {
            reportViolation(
                $"a slot went back from index {_index} at {_time} ms to index {command.Index} at {command.LogTime} ms");
        }

        (var before, _value, _index, _time) = (_value, (long)command.Value!, command.Index, command.LogTime);
        return before;
    }

    public object? Query(object query) => _value;

    // A partition without state takes a snapshot of an empty register. Draw no random number in that case, so that the
    // recorded traces stay valid.
    public IStateMachineSnapshot TakeSnapshot() =>
        new View(new Saved(new string('.', _index == 0 ? 0 : random.Next(200)), _value, _index, _time));

    public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<Saved>(saved => (_, _value, _index, _time) = saved);

    internal sealed record Saved(string Padding, long Value, long Index, long Time);

    /// <summary>A snapshot whose padding is stored but excluded from consistency checks.</summary>
    private sealed class View(Saved saved) : ICanonicalSnapshot
    {
        public IEnumerable<ReadOnlyMemory<byte>> Blocks() => JsonSnapshot.Of(saved).Blocks();

        public IEnumerable<ReadOnlyMemory<byte>> CanonicalBlocks() =>
            JsonSnapshot.Of(saved with { Padding = string.Empty }).Blocks();

        public void Dispose()
        {
        }
    }
}
