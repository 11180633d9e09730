namespace Raft.Persistence.Store.Sqlite;

/// <summary>
/// Reads every table and index in key ranges, so that the VFS verifies their pages. Reading the file itself would race with
/// checkpoints, and would miss the pages whose current version is in the WAL. The pointer maps of auto_vacuum hold no
/// data, and are verified only when a write uses them.
/// </summary>
internal static class Scrubber
{
    private const int PagesPerStep = 32;

    /// <summary>
    /// The B-trees to scan: each table by its primary key, then each secondary index, which SQLite scans when a query selects
    /// only the indexed columns.
    /// </summary>
    private static readonly IEnumerable<(string Table, string Key, string Columns)> Trees =
    [
        .. Schema.Keys.Select(static table => (table.Name, table.Key, "*")),
        ("word", "id", "*"), ("state", "rowid", "*"), ("retired", "rowid", "*"),
        ("entity", "name", "1"), ("word", "text", "1"), ("part", "snapshot, part", "1"),
    ];

    /// <summary>
    /// Scans the database in small steps. Each step opens its own connection, so no page is served from SQLite's cache.
    /// </summary>
    /// <returns>The number of bytes read by each step.</returns>
    public static IEnumerable<long> Scrub(string path)
    {
        foreach (var (table, key, columns) in Trees)
        {
            var width = key.Split(',').Length;
            var select = $"SELECT {key}, {columns} FROM {table}";
            var placeholders = string.Join(", ", Enumerable.Repeat("?", width));

            // The scan stops at the current last key; otherwise it might never catch up with the writer.
            var descending = key.Replace(",", " DESC,", StringComparison.Ordinal) + " DESC";
            var (last, bytes) = Step(path, $"{select} ORDER BY {descending} LIMIT 1", [], width);
            yield return bytes;
            for (object[]? after = []; last is not null && after is not null;)
            {
                var lowerBound = after is [] ? string.Empty : $"AND ({key}) > ({placeholders})";
                object[] bounds = [.. last, .. after];
                (after, bytes) = Step(
                    path, $"{select} WHERE ({key}) <= ({placeholders}) {lowerBound} ORDER BY {key}", bounds, width);
                yield return bytes;
            }
        }
    }

    /// <summary>Runs a query until it has read about <see cref="PagesPerStep"/> pages.</summary>
    /// <returns>The key of the last row read (null if there was none), and the number of bytes read.</returns>
    private static (object[]? Key, long Bytes) Step(string path, string sql, object[] bounds, int width)
    {
        using var database = new Database(path, isReadOnly: true);
        using var row = database[sql];
        foreach (var bound in bounds)
        {
            _ = bound is string text ? row.With(text) : row.With((long)bound);
        }

        object[]? key = null;
        while ((key is null || database.PagesRead < PagesPerStep) && row.Next())
        {
            key ??= new object[width];
            for (var column = 0; column < width; column++)
            {
                key[column] = row.IsText(column) ? row.Text(column) : row[column];
            }
        }

        return (key, database.PagesRead * Schema.PageBytes);
    }
}
