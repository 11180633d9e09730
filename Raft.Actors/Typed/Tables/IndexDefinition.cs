using System.Buffers.Binary;
using System.Text;
using System.Text.RegularExpressions;
using Raft.Actors.Typed.Keys;
using Raft.Actors.Typed.Rows;

namespace Raft.Actors.Typed.Tables;

/// <summary>A secondary index as this release declares it.</summary>
internal sealed partial class IndexDefinition
{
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

    /// <summary>Returns the start of the key of a row's entry; null if the index leaves the row out.</summary>
    public byte[]? FindKey(object row) => _keyOf(row) is { } key ? Keys.Encode(key, Prefix) : null;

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
