using System.Text.Json;
using Raft;

namespace Samples.Upgrade;

/// <summary>
/// A state machine that counts the items on a shelf. A command is an item name, and adds one of that item. New in version 1:
/// a quantity may follow the name, and the shelf records the time of the last change.
/// </summary>
public sealed class Shelf : IStateMachine, IVersionedStateMachine
{
    private SortedDictionary<string, long> _items = new(StringComparer.Ordinal);
    private long _changedAt;
    private int _version;

    public int SupportedVersion => 1;

    public object? Apply(in Command command)
    {
        _version = Math.Max(_version, command.Version);
        if (command.Value is not string text)
        {
            return "refused: not a name";
        }

        if (command.Version == 0)
        {
            return Put(text, 1);
        }

        _changedAt = command.Timestamp;
        var words = text.Split(' ');
        return Put(words[0], words.Length > 1 && long.TryParse(words[1], out var count) ? count : 1);
    }

    public object? Query(object query) => _items.GetValueOrDefault((string)query);

    /// <summary>
    /// Writes the old format while the group is at version 0, because servers with the old software may have to read the
    /// snapshot.
    /// </summary>
    public IStateMachineSnapshot TakeSnapshot() => new StreamSnapshot(stream =>
    {
        if (_version == 0)
        {
            JsonSerializer.Serialize(stream, _items);
        }
        else
        {
            JsonSerializer.Serialize(stream, new[] { new Saved(_items, _changedAt) });
        }
    });

    /// <summary>Reads both formats: the old one is a JSON object, and the new one is an array with one element.</summary>
    public IStateMachineRestore BeginRestore() => new StreamRestore(stream =>
    {
        var json = JsonSerializer.Deserialize<JsonElement>(stream);
        var version = json.ValueKind == JsonValueKind.Array ? 1 : 0;
        var saved = version == 1
            ? json[0].Deserialize<Saved>()!
            : new Saved(json.Deserialize<Dictionary<string, long>>()!, 0);
        var items = saved.Items.ToDictionary();
        return () =>
        {
            _version = version;
            _items = new(items, StringComparer.Ordinal);
            _changedAt = saved.ChangedAt;
        };
    });

    private long Put(string item, long count) => _items[item] = _items.GetValueOrDefault(item) + count;

    private sealed record Saved(IReadOnlyDictionary<string, long> Items, long ChangedAt);
}
