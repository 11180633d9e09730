using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Raft.Tables.Formats;

namespace Raft.Tables.Inspection;

/// <summary>A line of an import: a row as an export shows it, or its removal, and a condition.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record RowLine
{
    public string? Group { get; init; }

    public string? Table { get; init; }

    public string? Key { get; init; }

    public int? Version { get; init; }

    public RawJson? Value { get; init; }

    public bool? Removed { get; init; }

    /// <summary>The value that the row must have now. JSON's null means that it must not exist.</summary>
    public RawJson? Expect { get; init; }

    /// <exception cref="JsonException">The line is incomplete or contradictory.</exception>
    public RowEdit ToEdit()
    {
        var hasOneAction = Removed == true ? Value is null : Value is { Text: not "null" };
        if (Table is null || Key is null || Version < 0 || !hasOneAction)
        {
            throw new JsonException("it needs a \"table\", a \"key\", and either a \"value\" or \"removed\": true");
        }

        return new RowEdit(Table, Key, BytesOf(Value))
        {
            Version = Version,
            Expected = Expect is null ? null : RowEdit.Hash(BytesOf(Expect)),
        };
    }

    private static byte[] BytesOf(RawJson? json) =>
        json is null or { Text: "null" } ? [] : DataFormat.Minify(Encoding.UTF8.GetBytes(json.Text));
}

/// <summary>The outcome of a request's lines. Positions count from 0.</summary>
/// <param name="Written">The number of rows that were written or deleted, or would be in a dry run.</param>
/// <param name="Unchanged">The number of rows that already were as given.</param>
/// <param name="Conflicts">The positions of the lines whose condition failed.</param>
/// <param name="Invalid">The first line that was refused; null if none was. Later lines were not tried.</param>
internal sealed record RowWriteReport(int Written, int Unchanged, List<int> Conflicts, InvalidLine? Invalid)
{
    /// <summary>The number of keys that were left out, because their time had passed; null for rows.</summary>
    public int? Expired { get; init; }
}

internal sealed record InvalidLine(int Position, string Reason);
