using System.Text.Json;
using Raft.Tables.Formats;
using Raft.Tables.Inspection;

namespace Raft.Commands;

/// <summary>A row to write.</summary>
/// <param name="Row">The row and its condition.</param>
/// <param name="Source">Where the operator finds it, such as a file's line.</param>
/// <param name="Progress">How much of its file has been read.</param>
internal sealed record SourcedRow(RowLine Row, string Source, ProgressReport Progress = default);

/// <summary>Reads the JSON lines of an export, one at a time.</summary>
internal static class RowFile
{
    private const int MaxNamedProblems = 10;

    private static readonly JsonSerializerOptions Options = new(DataFormat.Options) { AllowDuplicateProperties = false };

    /// <exception cref="IOException">The file cannot be read, or a line is malformed.</exception>
    public static IEnumerable<SourcedRow> Read(string file) =>
        JsonLines.Read(file).Select(static line => new SourcedRow(Parse(line.Text, line.Source), line.Source, line.Progress));

    /// <summary>Reads only the rows that a second file lists, each on the condition that it still has the value there.</summary>
    /// <param name="file">The values to write.</param>
    /// <param name="replacedFile">The rows as they are now.</param>
    /// <param name="properties">The properties to write; empty for whole rows.</param>
    /// <exception cref="IOException">None is listed, or some cannot be put back. All others are returned first.</exception>
    public static IEnumerable<SourcedRow> ReadReplacing(string file, string replacedFile, string[] properties)
    {
        var replaced = new Dictionary<(string?, string?, string?), SourcedRow>();
        foreach (var line in Read(replacedFile))
        {
            if (!replaced.TryAdd(IdentityOf(line.Row), line))
            {
                throw new IOException($"{line.Source}: an earlier line has the same row; list each once");
            }
        }

        if (replaced.Count == 0)
        {
            throw new IOException($"{replacedFile} lists no rows, so none would be put back; check the command that made it");
        }

        var problems = new List<string>();
        foreach (var line in Read(file))
        {
            // 'table rows' prints no group.
            if (!replaced.Remove(IdentityOf(line.Row), out var present)
                && !replaced.Remove(IdentityOf(line.Row with { Group = null }), out present))
            {
                continue;
            }

            var row = line.Row with { Expect = present.Row.Value ?? new RawJson("null") };
            if (properties.Length == 0)
            {
                yield return line with { Row = row };
            }
            else if (PropertyRepair.FindObstacle(line, present, properties) is { } obstacle)
            {
                problems.Add($"for the row '{row.Key}', {obstacle}");
            }
            else
            {
                yield return line with { Row = row with { Value = PropertyRepair.Merge(line.Row, present.Row, properties) } };
            }
        }

        problems.AddRange(replaced.Values.Select(missing => $"{file} lacks the row '{missing.Row.Key}' of {missing.Source}"));
        if (problems.Count > 0)
        {
            throw new IOException(
                $"{problems.Count} of the rows were not put back; check the files and the properties' names, and repair what is "
                + $"still spoiled with 'table put': {string.Join("; ", problems.Take(MaxNamedProblems))}");
        }
    }

    private static (string?, string?, string?) IdentityOf(RowLine row) => (row.Group, row.Table, row.Key);

    private static RowLine Parse(string line, string source)
    {
        try
        {
            var row = JsonSerializer.Deserialize<RowLine>(line, Options);
            _ = (row ?? new RowLine()).ToEdit();
            return row!;
        }
        catch (Exception malformed) when (malformed is JsonException or InvalidOperationException)
        {
            throw new IOException($"{source} is not a row as 'table export' prints it: {malformed.Message}", malformed);
        }
    }
}
