using Raft.Actors.Serialization.Schemas;
using Raft.Tables.Json;
using Raft.Tables.Rows;
using Raft.Tables.Schemas;

namespace Raft.Tables.Tables;

/// <summary>Checks and extends the <see cref="SchemaHistory"/> of a table or of the root row, within transactions.</summary>
/// <param name="declared">This release's schemas.</param>
/// <param name="prefix">The start of the rows' keys.</param>
internal sealed class StoredSchemas(DeclaredSchemas declared, byte[] prefix)
{
    private readonly byte[] _key = SchemaRows.HistoryKey(prefix);

    // Every transaction asks again.
    private Comparison? _last;

    public DeclaredSchemas Declared => declared;

    /// <summary>Stores a schema under its ID, unless the state has it.</summary>
    public static void Store(Transaction transaction, TypeSchema schema)
    {
        if (SchemaRows.CreateIfMissing(transaction, schema.Stored) is { } row)
        {
            transaction.Write(row);
        }
    }

    /// <summary>Compares this release with the history. Without rows, any schema is fine.</summary>
    public SchemaVerdict Judge(IRowReader rows) =>
        Compare(rows) is { HasOthers: true } comparison && SchemaRows.HasRows(rows, prefix) ? comparison.Verdict : default;

    /// <summary>Returns the defaults that the rows of each version need.</summary>
    public ImmutableDictionary<int, StoredDefaults> GetDefaults(IRowReader rows) => Compare(rows)?.Defaults ?? [];

    /// <summary>Refuses rows that this release would misread, and returns what a transaction needs to use them.</summary>
    /// <returns>The defaults, and whether the history is obsolete: it has other schemas, but there are no rows.</returns>
    /// <exception cref="NotSupportedException">This release would misread the rows.</exception>
    public (ImmutableDictionary<int, StoredDefaults> Defaults, bool IsObsolete) Open(Transaction transaction)
    {
        if (Compare(transaction) is not { } comparison)
        {
            return ([], false);
        }

        if (comparison.HasOthers && !SchemaRows.HasRows(transaction, prefix))
        {
            return ([], true);
        }

        return comparison.Verdict.For(transaction.Level.HasServed) is { } conflict
            ? throw new NotSupportedException(conflict)
            : (comparison.Defaults, false);
    }

    /// <summary>Returns whether this release can use the stored rows, but is not the latest in their history.</summary>
    public bool IsUnrecorded(IRowReader rows, bool hasServed) => Compare(rows) is { IsRecorded: false } comparison
        && comparison.Verdict.For(hasServed) is null && SchemaRows.HasRows(rows, prefix);

    /// <summary>Makes this release the latest in the history.</summary>
    /// <param name="transaction">The transaction.</param>
    /// <param name="version">The version of the row that it writes; null if it writes none.</param>
    /// <param name="isObsolete">Whether to drop the earlier schemas; see <see cref="Open"/>.</param>
    public void Record(Transaction transaction, int? version, bool isObsolete = false)
    {
        var comparison = isObsolete ? null : Compare(transaction);
        if (comparison is not { IsRecorded: true } || (version is not null && !comparison.Versions.Contains(version.Value)))
        {
            StoreHistory(transaction, version, comparison);
        }
    }

    private void StoreHistory(Transaction transaction, int? version, Comparison? comparison)
    {
        var history = comparison?.History ?? SchemaHistory.Empty;
        var versions = comparison?.Versions ?? [];
        foreach (var own in declared.Entries.Where(own => own.Version == version || versions.Contains(own.Version)))
        {
            // The defaults that were stored first apply, even if this process has evaluated others.
            var schema = history.Schemas.Where(stored => stored.Version == own.Version)
                .Select(stored => SchemaRows.Read(transaction, stored.Id))
                .FirstOrDefault(stored => stored.Id == own.Type.Id, own.Type);
            Store(transaction, schema);
            history = history.Append((own.Version, schema.Stored.Id));
        }

        transaction.Put(_key, history.Encode());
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
        var stored = history.Schemas.Select(one => (one.Version, Type: SchemaRows.Read(rows, one.Id))).ToList();
        var versions = stored.ToLookup(static one => one.Version);
        return new Comparison(bytes, history, [.. versions.Select(static schemas => schemas.Key)], declared.Compare(stored))
        {
            Defaults = DeclaredSchemas.FindDefaults(stored, declared.Find),
            HasOthers = !stored.TrueForAll(IsOwn),
            IsRecorded = versions.All(schemas => IsOwn(schemas.Last())),
        };

        bool IsOwn((int Version, TypeSchema Type) one) => declared.Find(one.Version)?.Id == one.Type.Id;
    }

    private sealed record Comparison(byte[] Bytes, SchemaHistory History, ImmutableArray<int> Versions, SchemaVerdict Verdict)
    {
        public required ImmutableDictionary<int, StoredDefaults> Defaults { get; init; }

        public required bool HasOthers { get; init; }

        public required bool IsRecorded { get; init; }
    }
}
