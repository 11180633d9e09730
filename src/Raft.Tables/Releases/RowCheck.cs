using Raft.Actors.Common.Logging;
using Raft.Tables.Json;
using Raft.Tables.Rows;
using Raft.Tables.Tables;

namespace Raft.Tables.Releases;

/// <summary>The result of checking whether this build can use one stored row, timer or outbox message.</summary>
/// <param name="Finding">The reason why this build cannot use it, with the remedy; null if it can.</param>
internal readonly record struct RowVerdict(string? Finding)
{
    /// <summary>Whether the row did not become an object, so that none of its index values is known.</summary>
    public bool IsUnreadable { get; init; }

    /// <summary>Whether the application's code did not return in time, so that another attempt may succeed.</summary>
    public bool IsTimeout { get; init; }

    /// <summary>The indexes whose functions failed for the row; null if none did.</summary>
    public List<IndexDefinition>? FailedIndexes { get; init; }

    /// <summary>This build's index keys of the row; null if the stored ones are right for all of its indexes.</summary>
    public ReadOnlyMemory<byte>[]? LocalKeys { get; init; }

    /// <summary>The bytes by which the row grows in the migrations that it has yet to pass.</summary>
    public int Growth { get; init; }
}

/// <summary>
/// Does to a stored row all that a request or the backfill might do. It runs the application's code, and changes nothing, so it
/// may be abandoned at any point.
/// </summary>
internal static class RowCheck
{
    /// <summary>Checks the root row, or a row of a declared table.</summary>
    /// <param name="schema">This build's declarations.</param>
    /// <param name="rows">The state, for its stored defaults.</param>
    /// <param name="row">The row.</param>
    /// <param name="maxBytes">The size limit of the transaction that will store a migrated or newly indexed row.</param>
    public static RowVerdict Run(StateSchema schema, IRowReader rows, StoredRow row, long maxBytes) =>
        Run(schema, schema.GetDefaults(schema.FindTable(row.KeySpan), rows), row, maxBytes);

    /// <summary>Checks a row without reading the state, given the stored defaults of its table.</summary>
    public static RowVerdict Run(
        StateSchema schema, ImmutableDictionary<int, StoredDefaults> defaults, StoredRow row, long maxBytes)
    {
        var table = schema.FindTable(row.KeySpan);
        var type = table?.Rows ?? schema.Root!;
        RowValue stored;
        object value;
        try
        {
            stored = RowValue.Decode(row.Value, defaults);
            value = type.Read(stored, out var wasReadDirectly);
            stored = stored with { WasReadDirectly = wasReadDirectly };
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            return new RowVerdict(Describe("read", table, row, cause)) { IsUnreadable = true };
        }

        // The remaining problems concern only the row itself, so its indexes still list it. Their functions may change the
        // object, so they come second.
        var alteration = FindAlteration(type, table, row, stored, value);
        var verdict = table is null ? default : CheckIndexes(table, row, stored, value);
        if (alteration is not null)
        {
            return verdict with { Finding = alteration };
        }

        try
        {
            var growth = MeasureConverted(type, stored, value) - stored.Json.Length;
            if (stored.Version != type.LatestVersion || verdict.LocalKeys is not null)
            {
                var indexed = stored with { IndexKeys = verdict.LocalKeys ?? stored.IndexKeys };
                RowSize.RequireFit(RowSize.Measure(row.Key.Length, indexed, stored.IndexKeys) + growth, maxBytes);
            }

            return verdict with { Growth = growth };
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            return verdict with { Finding = Describe("store", table, row, cause) };
        }
    }

    private static string? FindAlteration(RowType type, TableDefinition? table, StoredRow row, RowValue stored, object value)
    {
        try
        {
            table?.RequireSameKey(row.KeySpan);
            type.RequireFaithful(stored, value);
            return null;
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            return Describe("store", table, row, cause);
        }
    }

    private static RowVerdict CheckIndexes(TableDefinition table, StoredRow row, RowValue stored, object value)
    {
        var verdict = default(RowVerdict);
        var keys = new List<ReadOnlyMemory<byte>>(table.Indexes.Count);
        var differs = false;
        foreach (var index in table.Indexes)
        {
            ReadOnlyMemory<byte>[] own;
            try
            {
                own = index.FindKeys(value);
                foreach (var key in own)
                {
                    StoredRow.RequireKeyLength(key.Length + row.KeySpan.Length - table.Prefix.Length);
                }
            }
            catch (Exception cause) when (cause is not OutOfMemoryException)
            {
                var finding = Describe($"compute the index {index.Name} for", table, row, cause);
                verdict = new RowVerdict(finding) { FailedIndexes = [.. verdict.FailedIndexes ?? [], index] };
                own = [];
            }

            differs |= !index.HasSameKeys(stored.IndexKeys, own);
            keys.AddRange(own);
        }

        return differs ? verdict with { LocalKeys = [.. keys] } : verdict;
    }

    private static int MeasureConverted(RowType type, RowValue stored, object value) => stored.Version == type.LatestVersion
        ? stored.Json.Length
        : type.Convert(value, stored, groupVersion: int.MaxValue)!.Value.Json.Length;

    private static string Describe(string action, TableDefinition? table, StoredRow row, Exception cause) =>
        $"this release cannot {action} {table?.DescribeRow(row.KeySpan) ?? "the state"}: "
        + $"{Exceptions.MakeReadable(cause).Message.TrimEnd('.')}. Roll back, fix the code, or replace the row, which "
        + "'raftctl table export --fingerprint' finds";
}
