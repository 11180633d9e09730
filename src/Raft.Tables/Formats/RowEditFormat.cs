using System.Security.Cryptography;
using System.Text;
using Raft.Actors.Protocol.Primitives;
using Raft.Tables.Json;

namespace Raft.Tables.Formats;

/// <summary>An operator's write of one row.</summary>
/// <param name="Table">The table's name, or the one under which operators see the root row.</param>
/// <param name="Key">The key, as an export shows it.</param>
/// <param name="Json">The new value; empty to delete the row.</param>
internal sealed record RowEdit(string Table, string Key, ReadOnlyMemory<byte> Json)
{
    /// <summary>The last migration that an exported value has passed; null for a value of the leader's present type.</summary>
    public int? Version { get; init; }

    /// <summary>The <see cref="Hash"/> that the present value must have; null if there is no condition.</summary>
    public byte[]? Expected { get; init; }

    /// <summary>Identifies a value, however it is formatted. A missing row has no bytes.</summary>
    public static byte[] Hash(ReadOnlySpan<byte> json) =>
        json.IsEmpty ? [] : SHA256.HashData(Encoding.UTF8.GetBytes(CanonicalJson.Of(json)));
}

[Flags]
internal enum RowEditOptions : byte
{
    None = 0,
    DryRun = 1,

    /// <summary>Properties that the leader's type lacks are stored, and not taken for mistakes.</summary>
    KeepUnknown = 2,
}

/// <summary>The outcome of an edit. The command's result has one such byte for each.</summary>
internal enum RowEditOutcome : byte
{
    Written,

    /// <summary>The row already was as the edit would leave it, whatever the condition.</summary>
    Unchanged,

    /// <summary>The present value is not the expected one, and was kept.</summary>
    Conflict,
}

/// <summary>Encodes the command with which an operator writes rows; see <see cref="EffectFormat"/>.</summary>
internal static class RowEditFormat
{
    public const byte Tag = 0xE8;

    private const int MinimumEditSize = 4;

    /// <summary>
    /// Returns whether a command is a row edit that writes values, and does not only delete. Its second byte says so.
    /// </summary>
    public static bool MayAddData(ReadOnlySpan<byte> command) => command is [Tag, 1, ..];

    public static byte[] Write(IReadOnlyCollection<RowEdit> edits, RowEditOptions options)
    {
        var hasValues = edits.Any(static edit => !edit.Json.IsEmpty);
        var writer = new WireWriter(1024);
        writer.Byte(Tag);
        writer.Bool(hasValues);
        writer.Byte((byte)options);
        writer.Index(edits.Count);
        foreach (var edit in edits)
        {
            writer.Text(edit.Table);
            writer.Text(edit.Key);
            if (hasValues)
            {
                writer.Bytes(edit.Json.Span);
            }

            writer.Signed(edit.Version ?? -1);
            writer.Bool(edit.Expected is not null);
            if (edit.Expected is { } expected)
            {
                writer.Bytes(expected);
            }
        }

        return writer.ToArray();
    }

    /// <exception cref="MalformedMessageException">The command is malformed.</exception>
    public static (RowEdit[] Edits, RowEditOptions Options) Read(ReadOnlyMemory<byte> command)
    {
        var reader = new WireReader(command[1..]);
        var hasValues = reader.Bool();
        var options = (RowEditOptions)reader.Choice((byte)(RowEditOptions.DryRun | RowEditOptions.KeepUnknown), "set of options");
        var edits = new RowEdit[reader.Count(MinimumEditSize)];
        for (var i = 0; i < edits.Length; i++)
        {
            edits[i] = new RowEdit(reader.Text(), reader.Text(), hasValues ? reader.Bytes() : default)
            {
                Version = reader.SignedInt() is >= 0 and var version ? version : null,
                Expected = reader.Bool() ? reader.Bytes().ToArray() : null,
            };
        }

        reader.End();
        return (edits, options);
    }
}
