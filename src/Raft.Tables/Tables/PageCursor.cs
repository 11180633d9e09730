using System.Buffers.Binary;
using System.Buffers.Text;
using Raft.Actors.Protocol.Primitives;
using Raft.Tables.Rows;

namespace Raft.Tables.Tables;

/// <summary>
/// Writes and reads the cursors of one range. Any bytes are a position, so a mistyped cursor, or one of another range, would skip
/// or repeat rows in silence.
/// </summary>
internal sealed class PageCursor(OpenTable table, IndexDefinition? index, KeyRange range)
{
    /// <summary>Returns the cursor after the last position of a page.</summary>
    public string Encode(ReadOnlySpan<byte> last)
    {
        var writer = new WireWriter(64);
        writer.Hash(HashRange());
        writer.Bytes(last);
        return ToText(writer.ToArray());
    }

    /// <summary>Returns the part of the range that follows a cursor.</summary>
    /// <exception cref="InvalidCursorException">The cursor is malformed, or belongs to another range.</exception>
    public KeyRange Resume(string cursor)
    {
        var (hash, last) = Decode(cursor)
            ?? throw new InvalidCursorException("the cursor is malformed; pass the previous page's Next, or null");
        if (hash != HashRange() || !range.Contains(last))
        {
            throw new InvalidCursorException(
                $"the cursor belongs to another range than this one of {index?.Name ?? table.Definition.Name}: the table, index, "
                + "direction or bounds differ, or a release has changed the index; use the same range, or start again with null");
        }

        return range.ResumingAfter(last);
    }

    private static string ToText(ReadOnlySpan<byte> content)
    {
        byte[] bytes = [0, 0, 0, 0, .. content];
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, Crc32C.Of(content));
        return Base64Url.EncodeToString(bytes);
    }

    private static (ulong Hash, byte[] Last)? Decode(string cursor)
    {
        try
        {
            var bytes = Base64Url.DecodeFromChars(cursor);
            if (bytes.Length <= sizeof(uint) || ToText(bytes.AsSpan(sizeof(uint))) != cursor)
            {
                return null;
            }

            var reader = new WireReader(bytes.AsMemory(sizeof(uint)));
            return (reader.Hash(), reader.Bytes().ToArray());
        }
        catch (Exception malformed) when (malformed is FormatException or MalformedMessageException)
        {
            return null;
        }
    }

    /// <summary>The range's end is left out. It may move, as in <c>Before(now)</c>, without a row being skipped.</summary>
    private ulong HashRange()
    {
        var writer = new WireWriter(128);
        writer.Text(table.Definition.Name);
        writer.Text(table.Definition.Keys.Signature);
        writer.Bool(range.IsDescending);
        writer.Bytes(range.IsDescending ? range.Before : range.From);
        if (index is not null)
        {
            writer.Text(index.Name);
            writer.Text(index.Keys.Signature);
            writer.Hash(index.SourceHash);
            writer.Hash(table.Indexes.GetGeneration(index));
            writer.Index(table.Definition.Rows.LatestVersion);
        }

        return Capabilities.Hash(writer.ToArray());
    }
}
