using Raft.Actors.StateMachine;
using Raft.TestKit.World;

namespace Raft.Simulation.Partitioned;

/// <summary>
/// The register of one slot. A write answers with the value before it, so a lost or repeated one shows in the history. Each
/// snapshot has other padding, so that pieces of two replicas' copies do not fit together.
/// </summary>
internal sealed class SlotRegister(SeededRandom random, Action<string> violate) : IStateMachine
{
    private long _value;
    private long _index;
    private long _time;

    public object? Apply(in Command command)
    {
        if (command.Index <= _index || command.LogTime < _time)
        {
            violate($"a slot goes back from index {_index} at {_time} ms to index {command.Index} at {command.LogTime} ms");
        }

        (var before, _value, _index, _time) = (_value, (long)command.Value!, command.Index, command.LogTime);
        return before;
    }

    public object? Query(object query) => _value;

    // A partition without state takes a snapshot of a blank register. That draws nothing, so the recorded traces stay valid.
    public IStateMachineSnapshot TakeSnapshot() =>
        new View(new Saved(new string('.', _index == 0 ? 0 : random.Next(200)), _value, _index, _time));

    public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<Saved>(saved => (_, _value, _index, _time) = saved);

    internal sealed record Saved(string Padding, long Value, long Index, long Time);

    /// <summary>The padding is stored, but replicas do not compare it.</summary>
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
