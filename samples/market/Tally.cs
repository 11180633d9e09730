using Raft;

namespace Market;

/// <summary>A state machine that counts how often each name was sent.</summary>
public sealed class Tally : IStateMachine
{
    private Dictionary<string, long> _counts = [];

    public object? Apply(in Command command) =>
        command.Value is string name ? _counts[name] = _counts.GetValueOrDefault(name) + 1 : "refused: not a name";

    public object? Query(object query) => query is string name ? _counts.GetValueOrDefault(name) : null;

    public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(_counts);

    public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<Dictionary<string, long>>(counts => _counts = counts);
}
