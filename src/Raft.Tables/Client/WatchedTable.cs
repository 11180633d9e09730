using Raft.Actors.Serialization.Schemas;
using Raft.Tables.Formats;
using Raft.Tables.Json;
using Raft.Tables.Schemas;
using Raft.Tables.Tables;

namespace Raft.Tables.Client;

/// <summary>
/// Converts the changes of a table to the types that its watcher has declared. Each change names the schemas in which it may be
/// stored. The watcher asks the group for those that it has not met, and compares them with its own.
/// </summary>
internal sealed class WatchedTable<TKey, TRow>
{
    // A schema is null if the group no longer has it.
    private readonly Dictionary<ulong, TypeSchema?> _schemas = [];
    private readonly WatcherTypes _types;
    private readonly SchemaHistory _declared;
    private (byte[]? History, HashSet<int?> Versions) _accepted = (null, []);
    private ImmutableDictionary<int, StoredDefaults> _defaults = [];

    /// <summary>Checks the watcher's table, because a watch on a misspelled name would simply stay silent.</summary>
    /// <param name="name">The table's name.</param>
    /// <param name="declared">The group's result for <see cref="EffectFormat.TablesQuery"/>.</param>
    /// <param name="local">The tables of the watcher's own release; null if it has only the contracts.</param>
    /// <exception cref="RaftRequestException">The group has no such table.</exception>
    public WatchedTable(string name, object? declared, StateSchema? local)
    {
        var tables = EffectFormat.ReadTables(declared) ?? [];
        if (tables.Find(table => table.Name == name) is not { } found)
        {
            var known = tables.Count == 0 ? "none" : string.Join(", ", tables.Select(static table => $"'{table.Name}'"));
            throw new RaftRequestException(new InvalidRequest($"the state has no table '{name}' to watch; it has {known}"));
        }

        _declared = new SchemaHistory([.. found.Schemas]);
        _types = new WatcherTypes(new(name, typeof(TKey), typeof(TRow)), local?.Tables.Find(table => table.Name == name));
        foreach (var schema in _types.Schemas)
        {
            _schemas[schema.Id] = schema;
            _schemas[schema.Stored.Id] = schema;
        }
    }

    public byte[] Prefix => _types.Table.Prefix;

    /// <summary>Returns the IDs of the schemas that must be added before a response can be decoded.</summary>
    public List<ulong> FindUnknownSchemas(ImmutableArray<KeyChange> changes)
    {
        var histories = changes.Select(static change => change.Schemas).OfType<byte[]>().Distinct();
        var all = histories.Select(static bytes => SchemaHistory.Decode(bytes)).Append(_declared);
        return [.. all.SelectMany(static history => history.Schemas).Select(static schema => schema.Id).Except(_schemas.Keys)];
    }

    /// <summary>Adds the group's result for <see cref="EffectFormat.WriteSchemaQuery"/>.</summary>
    public void AddSchema(ulong id, object? result) =>
        _schemas[id] = result is ReadOnlyMemory<byte> bytes ? TypeSchema.Decode(bytes.Span) : null;

    /// <summary>Asks the group for the schemas that are needed to decode some changes.</summary>
    public async Task FetchSchemasAsync(IWatchSource source, ImmutableArray<KeyChange> changes, CancellationToken stop)
    {
        foreach (var id in FindUnknownSchemas(changes))
        {
            var found = await source.QueryAsync(EffectFormat.WriteSchemaQuery(id), stop).ConfigureAwait(false);
            AddSchema(id, found.Result);
        }
    }

    /// <summary>Decodes the changes of one response, which never splits those of a command.</summary>
    /// <exception cref="RaftRequestException">The watcher would misread a key or a row.</exception>
    public IEnumerable<Change<TKey, TRow>> Decode(ImmutableArray<KeyChange> changes)
    {
        if (_accepted.History is null && changes.IsEmpty)
        {
            // A table that does not change would hide the mistake.
            Require<TKey>(_types.FindKeyConflict(Resolve(_declared)));
        }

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
        RequireCompatible(change, stored?.Version);
        try
        {
            var key = (TKey)_types.ReadKey(change.Key.Span[Prefix.Length..]);
            var row = stored is { } value ? (TRow)_types.ReadRow(value, _defaults.GetValueOrDefault(value.Version)) : default;
            return new Change<TKey, TRow>(key, row, IsRemoved: change.Value is null, change.Index);
        }
        catch (Exception cause)
        {
            throw new RaftRequestException(Unreadable<TRow>(cause.Message), cause);
        }
    }

    private void RequireCompatible(KeyChange change, int? version)
    {
        if (!change.Schemas.AsSpan().SequenceEqual(_accepted.History))
        {
            _accepted = (change.Schemas, []);
        }

        if (_accepted.Versions.Contains(version))
        {
            return;
        }

        var history = change.Schemas is null ? SchemaHistory.Empty : SchemaHistory.Decode(change.Schemas);
        var stored = Resolve(history);
        if (stored.Count == 0 || stored.Count < history.Schemas.Length)
        {
            // A restore has replaced the state since this change.
            throw new RaftRequestException(new ChangesCompacted(change.Index));
        }

        Require<TKey>(_types.FindKeyConflict(stored));
        Require<TRow>(version is null ? null : _types.FindRowConflict(version.Value, stored, Resolve(_declared)));
        _accepted.Versions.Add(version);
        _defaults = _types.FindDefaults(stored);
    }

    private List<(int Version, TypeSchema Type)> Resolve(SchemaHistory history) =>
        [.. history.Schemas.Where(schema => _schemas[schema.Id] is not null)
            .Select(schema => (schema.Version, _schemas[schema.Id]!))];

    private void Require<T>(string? conflict)
    {
        if (conflict is not null)
        {
            throw new RaftRequestException(Unreadable<T>(conflict));
        }
    }

    private WrongResultType Unreadable<T>(string reason) =>
        new(typeof(T).ToString(), $"row of {_types.Table.Name} that cannot be read ({reason})", RaftOutcome.NotDone);
}
