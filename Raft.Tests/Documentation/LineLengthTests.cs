namespace Raft.Tests.Documentation;

/// <summary>Enforces line lengths: at most 120 columns in documentation and configuration files, and 130 in code.</summary>
public sealed class LineLengthTests
{
    private const int MaxDocumentationColumns = 120;
    private const int MaxCodeColumns = 130;

    [Fact]
    public void Documentation_lines_are_at_most_120_columns()
    {
        var files = RepositoryFiles.Documents.Concat(RepositoryFiles.All.Where(IsConfiguration)).ToArray();

        Assert.True(files.Length > 10, $"only {files.Length} documentation files were found");
        AssertShort(files, MaxDocumentationColumns, MayBeLong);
    }

    [Fact]
    public void Code_lines_are_at_most_130_columns()
    {
        var files = RepositoryFiles.Code;

        Assert.True(files.Count > 500, $"only {files.Count} source files were found");
        AssertShort(files, MaxCodeColumns, static _ => false);
    }

    private static void AssertShort(IEnumerable<string> files, int maxColumns, Func<string, bool> mayBeLong)
    {
        var tooLong = files
            .SelectMany(static file => RepositoryFiles.Lines(file)
                .Select((line, index) => (File: file, Number: index + 1, Line: line)))
            .Where(location => location.Line.Length > maxColumns && !mayBeLong(location.Line))
            .Select(static location => $"{location.File}:{location.Number} has {location.Line.Length} columns")
            .ToArray();

        Assert.True(
            tooLong.Length == 0,
            $"{tooLong.Length} lines exceed {maxColumns} columns; wrap them:\n{string.Join('\n', tooLong.Take(50))}");
    }

    /// <summary>
    /// Returns whether a documentation line cannot be wrapped: a table row, a line with a URL, or a connection string.
    /// </summary>
    private static bool MayBeLong(string line) =>
        line.TrimStart().StartsWith('|')
        || line.Contains("://", StringComparison.Ordinal)
        || line.TrimStart().StartsWith("connection-string", StringComparison.Ordinal);

    private static bool IsConfiguration(string file) =>
        file.EndsWith(".conf", StringComparison.Ordinal) && (IsIn(file, "hocon") || IsIn(file, "Raft.Actors"));

    private static bool IsIn(string file, string folder) => file.StartsWith(folder + "/", StringComparison.Ordinal);
}
