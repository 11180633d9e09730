using Raft.Actors.Protocol.Primitives;
using Raft.Tables.Formats;
using Raft.Tables.Rows;
using Raft.Tables.Schemas;

namespace Raft.Tables.Transactions;

/// <summary>The first stored rows of a range of keys, with which a watcher begins.</summary>
/// <param name="Rows">The rows, as the changes that would add them. They have no revision.</param>
/// <param name="HasMore">Whether the range continues.</param>
/// <param name="LastChange">A revision after which the rows have not changed, and which the feed of changes reaches.</param>
internal sealed record TablePage(List<KeyChange> Rows, bool HasMore, long LastChange)
{
    public const int MaxBytes = 64 * 1024;

    private const byte Tag = 0xE9;

    public static bool IsQuery(object query) => query is ReadOnlyMemory<byte> { Span: [Tag, ..] };

    public static byte[] WriteQuery(string table, KeyRange range, int maxBytes)
    {
        var writer = new WireWriter(64);
        writer.Byte(Tag);
        writer.Index(maxBytes);
        writer.Text(table);
        writer.Bytes(range.From);
        writer.Bool(range.Before is not null);
        if (range.Before is { } before)
        {
            writer.Bytes(before);
        }

        return writer.ToArray();
    }

    /// <summary>Runs a query, and returns the serialized page.</summary>
    public static byte[] Run(ReadOnlyMemory<byte> query, IRowReader rows, long lastChange)
    {
        var reader = new WireReader(query[1..]);
        var maxBytes = Math.Min(reader.Int(), MaxBytes);
        var prefix = RowKeys.TablePrefix(reader.Text());
        var range = new KeyRange(reader.Bytes().ToArray(), reader.Bool() ? reader.Bytes().ToArray() : null);
        var writer = new WireWriter(1024);
        writer.Bytes(rows.Seek(SchemaRows.HistoryKey(prefix), SeekMode.At) is { } history ? history.Value.Span : []);
        var bytes = 0;
        var hasMore = false;
        foreach (var row in range.Read(rows, prefix))
        {
            hasMore = bytes > 0 && bytes + row.Length > maxBytes;
            if (hasMore)
            {
                break;
            }

            bytes += row.Length;
            writer.Bool(true);
            writer.Bytes(row.KeySpan);
            writer.Bytes(row.Value.Span);
        }

        writer.Bool(false);
        writer.Bool(hasMore);
        writer.Signed(lastChange);
        return writer.ToArray();
    }

    public static TablePage Read(object? result)
    {
        var reader = new WireReader(DataFormat.BytesOf(result).ToArray());
        var schemas = reader.Bytes().ToArray();
        var rows = new List<KeyChange>();
        while (reader.Bool())
        {
            rows.Add(new KeyChange(0, reader.Bytes(), reader.Bytes()) { Schemas = schemas });
        }

        return new TablePage(rows, reader.Bool(), reader.Signed());
    }
}
