using Raft;

namespace RaftApp;

/// <summary>
/// The replicated state machine: a set of named counters. Each server has its own instance, and all instances apply the same
/// commands in the same order.
/// </summary>
public sealed class Counters : IStateMachine
{
    private SortedDictionary<string, long> _counters = new(StringComparer.Ordinal);

    /// <summary>
    /// Increments the counter that the command names, and returns its new value. This method must never throw: to reject a
    /// command, return an error result.
    /// </summary>
    public object? Apply(in Command command) =>
        command.Value is string name ? _counters[name] = _counters.GetValueOrDefault(name) + 1 : "refused: not a name";

    public object? Query(object query) => _counters.GetValueOrDefault((string)query);

    /// <summary>Captures the whole state. Raft takes snapshots periodically to compact the command log.</summary>
    public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(_counters);

    public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<Dictionary<string, long>>(
        read => _counters = new SortedDictionary<string, long>(read, StringComparer.Ordinal));
}
