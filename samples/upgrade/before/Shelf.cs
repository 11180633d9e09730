using System.Text.Json;
using Raft;

namespace Samples.Upgrade;

/// <summary>A state machine that counts the items on a shelf. A command is an item name, and adds one of that item.</summary>
public sealed class Shelf : IStateMachine
{
    private SortedDictionary<string, long> _items = new(StringComparer.Ordinal);

    public object? Apply(in Command command) =>
        command.Value is string item ? _items[item] = _items.GetValueOrDefault(item) + 1 : "refused: not a name";

    public object? Query(object query) => _items.GetValueOrDefault((string)query);

    public IStateMachineSnapshot TakeSnapshot() => new StreamSnapshot(stream => JsonSerializer.Serialize(stream, _items));

    public IStateMachineRestore BeginRestore() => StreamRestore.Of(
        stream => JsonSerializer.Deserialize<Dictionary<string, long>>(stream)!,
        items => _items = new(items, StringComparer.Ordinal));
}
