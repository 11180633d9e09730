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

    /// <summary>Compares this release with the history, even without rows: an older leader may add one at any time.</summary>
    public SchemaVerdict Judge(IRowReader rows) => Compare(rows)?.Verdict ?? default;

    /// <summary>Returns the defaults that the rows of each version need.</summary>
    public ImmutableDictionary<int, StoredDefaults> GetDefaults(IRowReader rows) => Compare(rows)?.Defaults ?? [];

    /// <summary>Refuses rows that this release would misread, and returns their defaults.</summary>
    /// <exception cref="NotSupportedException">This release would misread the rows.</exception>
    public ImmutableDictionary<int, StoredDefaults> Open(Transaction transaction)
    {
        var comparison = Compare(transaction);
        return comparison?.Verdict.For(transaction.Level.HasServed) is { } conflict
            ? throw new NotSupportedException(conflict)
            : comparison?.Defaults ?? [];
    }

    /// <summary>Returns whether this release can use the rows, but is not the latest in their history.</summary>
    public bool IsUnrecorded(IRowReader rows, SchemaLevel level) =>
        Judge(rows).For(level.HasServed) is null && Compare(rows)?.Covers(declared.GetWrittenVersion(level.Version)) != true;

    /// <summary>Makes this release the latest in the history.</summary>
    /// <param name="transaction">The transaction.</param>
    /// <param name="version">The version in which it writes rows.</param>
    public void Record(Transaction transaction, int version)
    {
        var comparison = Compare(transaction);
        if (comparison?.Covers(version) != true)
        {
            StoreHistory(transaction, comparison?.History ?? SchemaHistory.Empty, [version, .. comparison?.Versions ?? []]);
        }
    }

    private void StoreHistory(Transaction transaction, SchemaHistory history, int[] versions)
    {
        foreach (var own in declared.Entries.Where(own => versions.Contains(own.Version)))
        {
            Store(transaction, own.Type);
            history = history.Append((own.Version, own.Type.Stored.Id));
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
        var stored = history.Schemas.Select(schema => (schema.Version, Type: SchemaRows.Read(rows, schema.Id))).ToList();
        var versions = stored.ToLookup(static schema => schema.Version);
        return new Comparison(bytes, history, [.. versions.Select(static schemas => schemas.Key)], declared.Compare(stored))
        {
            Defaults = DeclaredSchemas.FindDefaults(stored, declared.Find),
            IsRecorded = versions.All(schemas => IsOwn(schemas.Last())),
        };

        bool IsOwn((int Version, TypeSchema Type) schema) => declared.Find(schema.Version)?.Id == schema.Type.Id;
    }

    private sealed record Comparison(byte[] Bytes, SchemaHistory History, ImmutableArray<int> Versions, SchemaVerdict Verdict)
    {
        public required ImmutableDictionary<int, StoredDefaults> Defaults { get; init; }

        public required bool IsRecorded { get; init; }

        public bool Covers(int version) => IsRecorded && Versions.Contains(version);
    }
}
