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

    public IStateMachineSnapshot TakeSnapshot() =>
        JsonSnapshot.Of(new Saved(new string('.', random.Next(200)), _value, _index, _time));

    public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<Saved>(saved => (_, _value, _index, _time) = saved);

    internal sealed record Saved(string Padding, long Value, long Index, long Time);
}
