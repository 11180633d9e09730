using Raft.Actors.StateMachine;

namespace RaftApp;

/// <summary>
/// The replicated state: counters with names. Each server has an instance, and all get the same commands in the same order.
/// </summary>
public sealed class Counters : IStateMachine
{
    private SortedDictionary<string, long> _counters = new(StringComparer.Ordinal);

    /// <summary>A command is the name of a counter, which goes up by one. Never throw: answer what you refuse.</summary>
    public object? Apply(in Command command) =>
        command.Value is string name ? _counters[name] = _counters.GetValueOrDefault(name) + 1 : "refused: not a name";

    public object? Query(object query) => _counters.GetValueOrDefault((string)query);

    /// <summary>The whole state. It replaces the log of commands now and then.</summary>
    public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(_counters);

    public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<Dictionary<string, long>>(
        read => _counters = new SortedDictionary<string, long>(read, StringComparer.Ordinal));
}
