using System.Buffers.Binary;
using System.Text;
using System.Text.RegularExpressions;
using Raft.Tables.Keys;
using Raft.Tables.Rows;

namespace Raft.Tables.Tables;

/// <summary>A secondary index as this release declares it.</summary>
internal sealed partial class IndexDefinition
{
    /// <summary>The most values that one row may have in one index. A write compares each with all others.</summary>
    public const int MaxValuesPerRow = 1000;

    private readonly Func<object, object?> _keyOf;

    /// <param name="table">The table.</param>
    /// <param name="name">The index's name.</param>
    /// <param name="keyType">The type of the indexed values.</param>
    /// <param name="keyOf">Returns a row's indexed value, or null to leave the row out.</param>
    /// <param name="source">The source code of that function.</param>
    /// <param name="isUnique">Whether two rows must not have the same value.</param>
    public IndexDefinition(
        TableDefinition table, string name, Type keyType, Func<object, object?> keyOf, string source, bool isUnique)
    {
        _keyOf = keyOf;
        SourceHash = Capabilities.Hash(Encoding.UTF8.GetBytes(Normalize(source)));
        Name = name;
        IsUnique = isUnique;
        Keys = KeyCodec.Of(Nullable.GetUnderlyingType(keyType) ?? keyType);
        Id = Capabilities.Hash(Encoding.UTF8.GetBytes($"{table.Name}\n{name}\n{Keys.Signature}"));
    }

    public string Name { get; }

    /// <summary>Identifies the text of the function, for <see cref="PageCursor"/>.</summary>
    public ulong SourceHash { get; }

    public IndexInputs Inputs { get; init; } = IndexInputs.All;

    /// <summary>Whether the function is known to leave its row unchanged.</summary>
    public bool IsPure => Inputs != IndexInputs.All;

    public bool IsUnique { get; }

    /// <summary>Whether the function returns an array of values.</summary>
    public bool IsMultiValued { get; init; }

    public KeyCodec Keys { get; }

    /// <summary>Identifies the stored entries. Whether they fit this release's function is checked row by row.</summary>
    public ulong Id { get; }

    public byte[] Prefix => field ??= CreatePrefix();

    /// <summary>Creates an entry. Its key ends with the row's, and its value is the length of that part.</summary>
    public static StoredRow CreateEntry(ReadOnlySpan<byte> indexKey, ReadOnlySpan<byte> rowKey) =>
        StoredRow.Of([.. indexKey, .. rowKey], [(byte)rowKey.Length, (byte)(rowKey.Length >> 8)]);

    /// <summary>Returns the key of an entry's row, without its table's prefix.</summary>
    public static ReadOnlySpan<byte> RowKeyOf(StoredRow entry) =>
        entry.KeySpan[^BinaryPrimitives.ReadUInt16LittleEndian(entry.Value.Span)..];

    /// <summary>Returns the starts of the keys of a row's entries, sorted and each once.</summary>
    /// <exception cref="NotSupportedException">The row has too many values.</exception>
    public ReadOnlyMemory<byte>[] FindKeys(object row) => _keyOf(row) switch
    {
        null => [],
        object?[] values when IsMultiValued => EncodeAll(values),
        var value => [Keys.Encode(value, Prefix)],
    };

    /// <summary>Returns those of a row's index keys that belong to this index.</summary>
    public ReadOnlyMemory<byte>[] SelectOwn(ReadOnlyMemory<byte>[] all) => Array.FindAll(all, key => key.Span.StartsWith(Prefix));

    /// <summary>Returns whether a row's index keys include exactly these keys of this index.</summary>
    public bool HasSameKeys(ReadOnlyMemory<byte>[] all, ReadOnlyMemory<byte>[] own)
    {
        var matched = 0;
        foreach (var key in all)
        {
            if (key.Span.StartsWith(Prefix) && (matched == own.Length || !key.Span.SequenceEqual(own[matched++].Span)))
            {
                return false;
            }
        }

        return matched == own.Length;
    }

    private ReadOnlyMemory<byte>[] EncodeAll(object?[] values)
    {
        if (values.Length > MaxValuesPerRow)
        {
            throw new NotSupportedException(
                $"it has more than {MaxValuesPerRow} values in the index {Name}; keep so many in a table of their own");
        }

        var keys = values.OfType<object>().Select(value => new ReadOnlyMemory<byte>(Keys.Encode(value, Prefix)));
        return [.. new SortedSet<ReadOnlyMemory<byte>>(keys, RowKeys.Order)];
    }

    private byte[] CreatePrefix()
    {
        var prefix = new byte[1 + sizeof(ulong)];
        prefix[0] = (byte)RowKind.Index;
        BinaryPrimitives.WriteUInt64BigEndian(prefix.AsSpan(1), Id);
        return prefix;
    }

    /// <summary>Removes what a reformatting changes: white space, and the lambda's modifier and parameter name.</summary>
    private static string Normalize(string source)
    {
        var tokens = Token().Matches(source).Select(static token => token.Value).SkipWhile(static token => token == "static");
        return tokens.ToArray() is [var parameter, "=", ">", .. var body]
            ? string.Join(' ', body.Select(token => token == parameter ? "@" : token))
            : string.Join(' ', tokens);
    }

    [GeneratedRegex(@"\w+|\S")]
    private static partial Regex Token();
}
