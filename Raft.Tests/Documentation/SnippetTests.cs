using System.Text.RegularExpressions;

namespace Raft.Tests.Documentation;

/// <summary>
/// Checks every C# block of the documentation against the packages' public API. A block is either quoted from a sample, which
/// CI builds from the packages, or is compiled here (docs/internals/writing-docs.md, Code in the docs).
/// </summary>
public sealed partial class SnippetTests
{
    private static readonly string[] SampleScripts = [".ci/packages", ".ci/samples", ".ci/drills"];

    private static readonly List<string> Samples =
    [
        .. RepositoryFiles.Code
            .Where(static file => file.StartsWith("samples/", StringComparison.Ordinal))
            .Select(static file => Normalize(RepositoryFiles.Lines(file))),
    ];

    [Fact]
    public void Every_snippet_compiles_without_internals()
    {
        var snippets = RepositoryFiles.All.Where(IsForUsers).SelectMany(SnippetsOf).ToList();
        var errors = SnippetCompiler.FindErrors(snippets.FindAll(static snippet => !IsQuoted(snippet)));

        Assert.InRange(snippets.Count, 60, int.MaxValue);
        Assert.True(errors.Count == 0, $"Fix the page, or extend {SnippetCompiler.ContextFile}:\n{string.Join('\n', errors)}");
    }

    [Theory]
    [InlineData("_ = Raft.Actors.Protocol.ProtocolVersion.Current;", "CS0122")]
    [InlineData("_ = client.Actor.Path;\n_ = RaftRemoting.SharedDefaults;", "CS0117")]
    [InlineData("public sealed class Machine : IStateMachine;", "CS0535")]
    [InlineData("public static string Name() => null;", "CS8603")]
    [InlineData("_ = typeof(Raft.Tests.Hosting.BinaryCounter);", "CS0234")]
    public void Faulty_snippet_of_a_new_page_is_reported_with_its_line(string code, string id)
    {
        var errors = SnippetCompiler.FindErrors([new Snippet("docs/new.md", 7, code)]);

        var line = 7 + code.Count(static character => character == '\n');
        Assert.Contains(errors, error => error.StartsWith($"docs/new.md:{line}: {id}", StringComparison.Ordinal));
    }

    [Fact]
    public void Every_sample_is_built_from_the_packages()
    {
        var scripts = string.Join('\n', SampleScripts.SelectMany(RepositoryFiles.Lines));
        var samples = RepositoryFiles.Folders.Select(static one => one.Split('/')).Where(static path => path is ["samples", _]);

        Assert.All(samples, path => Assert.Matches($@"\b{path[1]}\b", scripts));
    }

    private static bool IsForUsers(string file) => file.EndsWith(".md", StringComparison.Ordinal)
        && file.Split('/') is not ["docs", "internals", ..];

    private static IEnumerable<Snippet> SnippetsOf(string page)
    {
        var text = string.Join('\n', RepositoryFiles.Lines(page));
        return Block().Matches(text)
            .Select(static block => block.Groups["code"])
            .Select(code => new Snippet(page, text.AsSpan(0, code.Index).Count('\n') + 1, code.Value));
    }

    private static bool IsQuoted(Snippet snippet)
    {
        var parts = Omission().Split(snippet.Code).Select(static part => Regex.Escape(Normalize(part.Split('\n'))));
        var quote = new Regex(string.Join(".*?", parts), RegexOptions.Singleline);
        return Samples.Exists(quote.IsMatch);
    }

    // Each line gets both of its line breaks, so that a quote matches only whole lines.
    private static string Normalize(IEnumerable<string> lines) =>
        string.Concat(lines.Where(static line => line.Trim().Length > 0).Select(static line => $"\n{line.Trim()}\n"));

    [GeneratedRegex(
        @"^[ >]*(?<fence>`{3,}|~{3,}) *(?:csharp|cs|c#)(?: [^\n]*)?\n(?<code>.*?)^[ >]*\k<fence>",
        RegexOptions.Singleline | RegexOptions.Multiline | RegexOptions.IgnoreCase)]
    private static partial Regex Block();

    [GeneratedRegex(@"^ *// (?:…|\.\.\.) *$", RegexOptions.Multiline)]
    private static partial Regex Omission();
}
