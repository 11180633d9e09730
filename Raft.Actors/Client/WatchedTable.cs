using Raft.Actors.Api.Json;
using Raft.Actors.Protocol.Serialization;
using Raft.Actors.StateMachine.Keys;
using Raft.Actors.StateMachine.Rows;
using Raft.Actors.StateMachine.Tables;

namespace Raft.Actors.Client;

/// <summary>Converts the changes of a table to the types that its watcher has declared.</summary>
internal sealed class WatchedTable<TKey, TRow>
{
    private readonly KeyCodec _keys = KeyCodec.Of(typeof(TKey));
    private readonly RowCodec _rows = RowCodec.Of(typeof(TRow));
    private readonly string _name;
    private readonly int _version;

    /// <summary>Checks the watcher's table, because a watch on a misspelled name would simply stay silent.</summary>
    /// <param name="name">The table's name.</param>
    /// <param name="declared">The group's result for <see cref="EffectFormat.TablesQuery"/>.</param>
    /// <exception cref="RaftRequestException">The group has no such table, or its keys have another type.</exception>
    public WatchedTable(string name, object? declared)
    {
        var tables = EffectFormat.ReadTables(declared) ?? [];
        if (tables.Find(table => table.Name == name) is not var (_, layout, version))
        {
            var known = tables.Count == 0 ? "none" : string.Join(", ", tables.Select(static table => $"'{table.Name}'"));
            throw new RaftRequestException(new InvalidRequest($"the state has no table '{name}' to watch; it has {known}"));
        }

        if (layout != _keys.Signature)
        {
            throw new RaftRequestException(new WrongResultType(typeof(TKey).ToString(), $"{layout}key", RaftOutcome.NotDone));
        }

        _name = name;
        _version = version;
        Prefix = RowKeys.TablePrefix(name);
    }

    public byte[] Prefix { get; }

    /// <summary>Decodes the changes of one response, which never splits those of a command.</summary>
    /// <exception cref="RaftRequestException">A row has another type.</exception>
    public IEnumerable<Change<TKey, TRow>> Decode(ImmutableArray<KeyChange> changes)
    {
        for (var i = 0; i < changes.Length; i++)
        {
            var change = Decode(changes[i]);
            var isLastOfCommand = i == changes.Length - 1 || changes[i + 1].Index != change.Revision;
            yield return isLastOfCommand ? change : change with { ResumeAfter = change.Revision - 1 };
        }
    }

    private Change<TKey, TRow> Decode(KeyChange change)
    {
        RowValue? stored = change.Value is { } bytes ? RowValue.Decode(bytes) : null;
        if (stored is { Version: var version } && version != _version)
        {
            // The watch has moved to a server whose release has another migration, so the row would be misread.
            throw new RaftRequestException(new ChangesCompacted(change.Index));
        }

        try
        {
            var key = (TKey)_keys.Decode(change.Key.Span[Prefix.Length..]);
            var row = stored?.Json is { } json ? (TRow)_rows.Read(json.Span) : default;
            return new Change<TKey, TRow>(key, row, IsRemoved: change.Value is null, change.Index);
        }
        catch (Exception cause)
        {
            var actual = $"row of {_name} that cannot be read ({cause.Message})";
            throw new RaftRequestException(new WrongResultType(typeof(TRow).ToString(), actual, RaftOutcome.NotDone), cause);
        }
    }
}
