using Raft.Actors.Common.Logging;
using Raft.Actors.Serialization.Schemas;
using Raft.Tables.Json;
using Raft.Tables.Schemas;
using Raft.Tables.Tables;

namespace Raft.Tables.Client;

/// <summary>Decides whether a watcher's types fit a table's stored keys and rows, and reads them.</summary>
/// <param name="table">The table as the watcher's type arguments declare it, without migrations.</param>
/// <param name="local">The table in the watcher's own release; null if the process has only the contracts.</param>
internal sealed class WatcherTypes(TableDefinition table, TableDefinition? local)
{
    private const string Remedy = "watch with the types of the release that the group runs";

    public TableDefinition Table => table;

    public IEnumerable<TypeSchema> Schemas =>
        (local?.Schemas.Declared.Entries ?? []).Select(static entry => entry.Type).Append(Own);

    private TypeSchema Own => table.Schemas.Declared.Entries[0].Type;

    public string? FindKeyConflict(List<(int Version, TypeSchema Type)> stored)
    {
        // Only the table's declaration has the names of a tuple's elements.
        var own = local?.Keys == table.Keys ? local.Schemas.Declared.Entries[0].Type : Own;
        var written = stored.Select(static entry => entry.Type);
        return DeclaredSchemas.ComparePart(SchemaRows.KeyPart, own, written, SchemaUse.Read, Remedy).For(hasServed: false);
    }

    /// <summary>Returns why the watcher would misread a row; null if it would not.</summary>
    /// <param name="version">The last migration that the row has passed.</param>
    /// <param name="stored">The table's schemas when the row was written.</param>
    /// <param name="declared">The leader's schemas when the watch began.</param>
    public string? FindRowConflict(
        int version, List<(int Version, TypeSchema Type)> stored, List<(int Version, TypeSchema Type)> declared)
    {
        if (local is null)
        {
            var known = stored.Concat(
                declared.ExceptBy(stored.Select(static entry => entry.Version), static entry => entry.Version));
            return FindConflictWithoutMigrations(
                version, known.ToLookup(static entry => entry.Version, static entry => entry.Type));
        }

        if (local.Schemas.Declared.Find(version) is not { } schema)
        {
            return $"it has passed migration {version}, which this release lacks; upgrade this process";
        }

        var written = stored.Where(entry => entry.Version == version).Select(static entry => entry.Type);
        return Compare(schema, written, SchemaUse.Read)
            ?? Compare(Own, [local.Schemas.Declared.Entries[^1].Type], SchemaUse.ReadAllProperties);
    }

    /// <summary>Returns the defaults that the rows of each version need, so that the watcher sees what a handler would.</summary>
    public ImmutableDictionary<int, StoredDefaults> FindDefaults(List<(int Version, TypeSchema Type)> stored) =>
        DeclaredSchemas.FindDefaults(stored, version => local is null ? Own : local.Schemas.Declared.Find(version));

    /// <exception cref="NotSupportedException">The watcher's type changes the key, so that it would mean another row.</exception>
    public object ReadKey(ReadOnlySpan<byte> bytes)
    {
        var key = table.Keys.Decode(bytes);
        return bytes.SequenceEqual(table.Keys.Encode(key))
            ? key
            : throw new NotSupportedException($"its key becomes another; {Remedy}").WithKey(key);
    }

    public object ReadRow(RowValue row, StoredDefaults? defaults)
    {
        using var culture = InvariantCultureScope.Enter();
        if (local is null || row.Version == local.Rows.LatestVersion)
        {
            return ReadUnaltered((defaults?.Complete(row.Json) ?? row.Json).Span);
        }

        // The watcher's type may have only some of the row's properties.
        return ReadUnaltered(local.Rows.Codec.Write(local.Rows.Read(row with { Defaults = defaults })));
    }

    private static string? Compare(TypeSchema reader, IEnumerable<TypeSchema> writers, SchemaUse use) =>
        DeclaredSchemas.ComparePart(SchemaRows.ValuePart, reader, writers, use, Remedy).For(hasServed: false);

    /// <summary>No data check has tried the watcher's constructors and setters on the stored rows.</summary>
    private object ReadUnaltered(ReadOnlySpan<byte> json)
    {
        var value = table.Rows.Codec.Read(json);
        table.Rows.Codec.RequireUnalteredIn(value, json);
        return value;
    }

    /// <summary>A migration may change what a property means, so the watcher's type must identify the row's version.</summary>
    private string? FindConflictWithoutMigrations(int version, ILookup<int, TypeSchema> versions)
    {
        var use = version == 0 && versions.Count == 1 ? SchemaUse.Read : SchemaUse.ReadAllProperties;
        if (Compare(Own, versions[version], use) is { } conflict)
        {
            return conflict;
        }

        var rival = versions.FirstOrDefault(other => other.Key != version && Compare(Own, other, use) is null
            && (HasAllPropertiesOf(other) || !HasAllPropertiesOf(versions[version])));
        return rival is null
            ? null
            : $"it has version {version}, but the watcher's type may mean version {rival.Key}; add the state machine's class to "
                + "this process, so that it knows the migrations";
    }

    private bool HasAllPropertiesOf(IEnumerable<TypeSchema> version) =>
        version.Any(schema => Compare(schema, [Own], SchemaUse.ReadAllProperties) is null);
}
