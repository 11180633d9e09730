using System.Text.RegularExpressions;

namespace Raft.Tests.Documentation;

/// <summary>
/// Tests that everything the documentation refers to exists: repository files and folders, tests, and link targets.
/// </summary>
public sealed partial class NamedFilesTests
{
    private static readonly Lazy<string> Tests = new(static () => string.Join('\n', RepositoryFiles.Code
        .Where(static file => file.StartsWith("Raft.Tests/", StringComparison.Ordinal))
        .Select(static file => File.ReadAllText(Path.Combine(RepositoryFiles.Root, file)))));

    public static TheoryData<string> Documents => [.. RepositoryFiles.Documents];

    [Theory]
    [MemberData(nameof(Documents))]
    public void Every_path_mentioned_in_a_document_exists(string document) =>
        AssertAll(document, Markdown.Code(RepositoryFiles.Lines(document)), static text => Paths(text).All(Exists));

    [Theory]
    [MemberData(nameof(Documents))]
    public void Every_test_mentioned_in_a_document_exists(string document) =>
        AssertAll(document, Markdown.Code(RepositoryFiles.Lines(document)), static text =>
            (TestPattern().Match(text) is not { Success: true } test
                || Tests.Value.Contains(test.Groups[1].Value, StringComparison.Ordinal))
            && (ClassPattern().Match(text) is not { Success: true } type
                || Regex.IsMatch(Tests.Value, $@"\bclass {type.Groups[1].Value}\b")));

    [Theory]
    [MemberData(nameof(Documents))]
    public void Every_relative_link_in_a_document_resolves(string document) =>
        AssertAll(document, Markdown.Links(RepositoryFiles.Lines(document)), link => LinkResolves(document, link));

    [Theory]
    [InlineData("Storage/Log/LogMatching.cs", true)]
    [InlineData("Log/LogMatching", true)]
    [InlineData("Storage/Segments/", true)]
    [InlineData("Raft.Actors/Api/Model", true)]
    [InlineData(".ci/run", true)]
    [InlineData("stepped-clocks.scenario", true)]
    [InlineData("Log/{LogMatching,LogClock}.cs", true)]
    [InlineData("Log/{LogMatching,NoSuch}.cs", false)]
    [InlineData("Log/NoSuch.cs", false)]
    [InlineData("NoSuch/", false)]
    [InlineData("Raft.Actors/NoSuch", false)]
    [InlineData("docs/no-such.md", false)]
    [InlineData("no-such.scenario", false)]
    [InlineData("Processes/NoSuchTests", false)]
    public void Repository_path_is_recognized_and_checked_for_existence(string text, bool exists)
    {
        Assert.NotEmpty(Paths(text));
        Assert.Equal(exists, Paths(text).All(Exists));
    }

    [Theory]
    [InlineData("/user/raft-{group}")]
    [InlineData("raft/{group}/{server}")]
    [InlineData("GET /status")]
    [InlineData("journal.db")]
    [InlineData("Applied(index, term, result)")]
    [InlineData("Raft.Actors.dll")]
    public void Text_that_is_not_a_repository_path_is_ignored(string text) => Assert.Empty(Paths(text));

    [Fact]
    public void Heading_anchors_match_GitHub() => Assert.Equal(
        ["hashicorprafts-tests-recovery", "the-life-of-an-apply"],
        Markdown.Anchors(["## hashicorp/raft's tests: recovery", "```", "# no heading", "```", "# The life of an Apply"]));

    private static void AssertAll(string document, IEnumerable<(int Line, string Text)> named, Func<string, bool> exists)
    {
        var missing = named
            .Where(name => !exists(name.Text))
            .Select(name => $"{document}:{name.Line} refers to {name.Text}")
            .ToArray();

        Assert.True(missing.Length == 0, $"{missing.Length} references are broken; fix them:\n{string.Join('\n', missing)}");
    }

    /// <summary>
    /// Returns the repository paths in a code span: none if it does not look like a path, several if it has braces. A path
    /// starts with a top-level folder, ends with a known file extension, or consists of capitalized folder names.
    /// </summary>
    private static IEnumerable<string> Paths(string text) =>
        !PathPattern().IsMatch(text) ? [] : Expand(text).Where(static path =>
            ExtensionPattern().IsMatch(path)
            || (path.Contains('/') && (StartsWithTopLevelFolder(path) || FoldersPattern().IsMatch(path))));

    private static bool StartsWithTopLevelFolder(string path) => RepositoryFiles.Folders.Contains(path[..path.IndexOf('/')]);

    /// <summary>
    /// Returns whether a path exists. It may be relative to any folder, because some sections give paths within a project.
    /// </summary>
    private static bool Exists(string path)
    {
        var end = path.TrimEnd('/');
        return AnyEndsWith(RepositoryFiles.Folders, end)
            || (!path.EndsWith('/') && (AnyEndsWith(RepositoryFiles.All, end) || AnyEndsWith(RepositoryFiles.All, end + ".cs")));
    }

    private static bool AnyEndsWith(IEnumerable<string> paths, string end) =>
        paths.Any(path => path == end || path.EndsWith("/" + end, StringComparison.Ordinal));

    private static IEnumerable<string> Expand(string text)
    {
        if (BracesPattern().Match(text) is not { Success: true } braces)
        {
            return [text];
        }

        var (before, after) = (text[..braces.Index], text[(braces.Index + braces.Length)..]);
        return braces.Groups[1].Value.Split(',').SelectMany(part => Expand(before + part + after));
    }

    private static bool LinkResolves(string document, string link)
    {
        if (link.Contains("://", StringComparison.Ordinal))
        {
            return true;
        }

        var parts = link.Split('#', 2);
        var folder = Path.GetDirectoryName(document)!;
        var file = Path.GetFullPath(Path.Combine(RepositoryFiles.Root, folder, parts[0]));
        var target = parts[0].Length == 0 ? document : Path.GetRelativePath(RepositoryFiles.Root, file).Replace('\\', '/');
        return (RepositoryFiles.All.Contains(target) || RepositoryFiles.Folders.Contains(target))
            && (parts.Length == 1 || Markdown.Anchors(RepositoryFiles.Lines(target)).Contains(parts[1]));
    }

    [GeneratedRegex(@"^[\w.][\w.\-{},]*(/[\w.\-{},]+)*/?$")]
    private static partial Regex PathPattern();

    [GeneratedRegex(@"^[A-Z]\w*(/[A-Z][\w.]*)*/?$")]
    private static partial Regex FoldersPattern();

    [GeneratedRegex(@"\w\.(cs|csproj|sln|props|scenario|md)$")]
    private static partial Regex ExtensionPattern();

    [GeneratedRegex(@"\{([^{}]*)\}")]
    private static partial Regex BracesPattern();

    /// <summary>
    /// Matches a test method name, alone or qualified by its class, or a prefix of one followed by an ellipsis. Names that
    /// start with <c>TestRaft</c> are hashicorp/raft's tests and are excluded.
    /// </summary>
    [GeneratedRegex(@"^(?!TestRaft)(?!.*__)(?=.*[a-z])(?:\w+Tests\.)?([A-Z][A-Za-z0-9]*(?:_\w+){2,}?)_?(?:\.\.\.|…)?$")]
    private static partial Regex TestPattern();

    [GeneratedRegex(@"^(\w+Tests)(?:\.\w+…?)?$")]
    private static partial Regex ClassPattern();
}
