using Raft.Actors.Serialization.Schemas;
using Raft.Actors.Typed.Rows;
using Raft.Actors.Typed.Schemas;

namespace Raft.Actors.Typed.Tables;

/// <summary>Checks and extends the <see cref="SchemaHistory"/> of a table or of the root row, within transactions.</summary>
/// <param name="declared">This release's schemas.</param>
/// <param name="prefix">The start of the rows' keys.</param>
/// <param name="siblings">The names of the state's tables, and those that it declares as removed.</param>
internal sealed class StoredSchemas(DeclaredSchemas declared, byte[] prefix, IReadOnlyList<string> siblings)
{
    private readonly byte[] _key = SchemaRows.HistoryKey(prefix);

    // Every transaction asks again.
    private Comparison? _last;

    public DeclaredSchemas Declared => declared;

    /// <summary>Stores a schema under its ID, unless the state has it.</summary>
    public static void Store(Transaction transaction, TypeSchema schema)
    {
        if (SchemaRows.CreateIfMissing(transaction, schema) is { } row)
        {
            transaction.Write(row);
        }
    }

    /// <summary>Refuses rows that this release would misread. Without rows, any schema is fine.</summary>
    /// <returns>Whether the history is obsolete: it has other releases' schemas, but there are no rows.</returns>
    /// <exception cref="NotSupportedException">This release would misread the rows.</exception>
    public bool Check(IRowReader rows)
    {
        if (Compare(rows) is not { HasOthers: true } comparison)
        {
            return false;
        }

        var hasRows = SchemaRows.HasRows(rows, prefix);
        return hasRows && comparison.Conflict is { } conflict ? throw new NotSupportedException(conflict) : !hasRows;
    }

    /// <summary>Returns whether this release can use the stored rows, but their history lacks it.</summary>
    public bool IsUnrecorded(IRowReader rows) =>
        Compare(rows) is { IsRecorded: false, Conflict: null } && SchemaRows.HasRows(rows, prefix);

    /// <summary>Adds this release to the history.</summary>
    /// <param name="transaction">The transaction.</param>
    /// <param name="version">The version of the row that it writes; null if it writes none.</param>
    /// <param name="isObsolete">Whether to drop the earlier schemas; see <see cref="Check"/>.</param>
    public void Record(Transaction transaction, int? version, bool isObsolete = false)
    {
        var comparison = Compare(transaction);
        if (!isObsolete && comparison is { IsRecorded: true } && (version is null || comparison.Versions.Contains(version.Value)))
        {
            return;
        }

        var history = comparison?.History ?? SchemaHistory.Empty;
        Extend(transaction, isObsolete ? history with { Schemas = [] } : history, version);
    }

    private void Extend(Transaction transaction, SchemaHistory history, int? version)
    {
        var own = declared.Entries
            .Where(entry => entry.Version == version || history.Schemas.Any(stored => stored.Version == entry.Version))
            .ToList();
        own.ForEach(entry => Store(transaction, entry.Type));
        var schemas = history.Schemas.Union(own.Select(static entry => (entry.Version, entry.Type.Id)));
        transaction.Put(_key, new SchemaHistory([.. schemas], [.. history.Siblings.Union(siblings)]).Encode());
    }

    private Comparison? Compare(IRowReader rows)
    {
        if (rows.Seek(_key, SeekMode.At) is not { } row)
        {
            return null;
        }

        return _last is { } last && row.Value.Span.SequenceEqual(last.Bytes) ? last : _last = Compare(rows, row.Value.ToArray());
    }

    private Comparison Compare(IRowReader rows, byte[] bytes)
    {
        var history = SchemaHistory.Decode(bytes);
        var own = history.Schemas.Count(stored => declared.Find(stored.Version)?.Id == stored.Id);
        ImmutableArray<int> versions = [.. history.Schemas.Select(static stored => stored.Version).Distinct()];
        return new Comparison(
            bytes,
            history,
            versions,
            declared.FindConflict(history.Schemas.Select(stored => (stored.Version, SchemaRows.Read(rows, stored.Id)))),
            HasOthers: own < history.Schemas.Length,
            IsRecorded: own == versions.Length && siblings.All(history.Siblings.Contains));
    }

    private sealed record Comparison(
        byte[] Bytes, SchemaHistory History, ImmutableArray<int> Versions, string? Conflict, bool HasOthers, bool IsRecorded);
}
