using System.Text;
using Raft.Actors.Protocol.Payloads;
using Raft.Tables.Formats;
using Raft.Tables.Keys;
using Raft.Tables.Rows;
using Raft.Tables.Tables;

namespace Raft.Tables.Inspection;

/// <summary>Makes stored rows readable without the application's code, from the catalog rows that it has seen.</summary>
internal sealed class RowText
{
    private readonly Dictionary<string, KeyFormat> _keyTypes = new(StringComparer.Ordinal);

    public static RawJson ValueOf(ReadOnlyMemory<byte> stored) => RawJson.Of(RowValue.Decode(stored).Json.Span);

    /// <summary>Returns a message or a timer's command, without the name of its type.</summary>
    public static RawJson BodyOf(EncodedPayload payload)
    {
        var bytes = payload.Bytes.Span;
        return RawJson.Of(payload.Format == PayloadFormat.Json
            ? bytes[(bytes.IndexOf((byte)' ') + 1)..]
            : DataFormat.Write(PayloadText.Of(payload) ?? Convert.ToBase64String(bytes)));
    }

    /// <summary>Converts a timestamp. A long delay may end after the last date that .NET has.</summary>
    public static DateTimeOffset TimeOf(long timestamp) => DateTimeOffset.FromUnixTimeMilliseconds(Math.Clamp(
        timestamp, DateTimeOffset.MinValue.ToUnixTimeMilliseconds(), DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()));

    public KeyFormat? FindKeyType(string table) => _keyTypes.GetValueOrDefault(table);

    /// <summary>Records a table's key type if the row is of the catalog, which sorts before the tables.</summary>
    public void Observe(RowWrite row)
    {
        if (RowKeys.KindOf(row.Key.Span) == RowKind.Catalog && row.Value is { } value)
        {
            _keyTypes[Encoding.UTF8.GetString(row.Key.Span[1..])] = CatalogEntry.Decode(value).KeyType;
        }
    }

    /// <summary>Returns the key of a table's row; in hex if the table's catalog row is unknown.</summary>
    public string KeyOf(ReadOnlySpan<byte> rowKey)
    {
        var key = rowKey[RowKeys.TablePrefixOf(rowKey).Length..];
        if (key.IsEmpty)
        {
            return string.Empty;
        }

        return FindKeyType(RowKeys.TableOf(rowKey)) is { } type
            ? KeyText.Format(type, key)
            : $"0x{Convert.ToHexStringLower(key)}";
    }

    /// <summary>Returns a table's row or the root state; null for the library's own rows.</summary>
    public RowView? Describe(StoredRow row) => RowKeys.TablePrefixOf(row.KeySpan).IsEmpty
        ? null
        : new(RowKeys.TableOf(row.KeySpan), KeyOf(row.KeySpan), RowValue.Decode(row.Value).Version, ValueOf(row.Value));
}
