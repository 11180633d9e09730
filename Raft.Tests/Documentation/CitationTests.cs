using System.Text.RegularExpressions;

namespace Raft.Tests.Documentation;

/// <summary>Tests that the pages and headings which comments, settings and error messages cite exist.</summary>
public sealed partial class CitationTests
{
    private static readonly string[] Extensions = [".cs", ".conf", ".txt", ".yml", ".yaml", ".json", ".scenario"];

    [Fact]
    public void Every_cited_page_and_heading_exists()
    {
        var citations = RepositoryFiles.All
            .Where(static file => Extensions.Contains(Path.GetExtension(file)))
            .Where(static file => !file.StartsWith("Raft.Tests/Data/", StringComparison.Ordinal))
            .SelectMany(static file => RepositoryFiles.Lines(file)
                .SelectMany(static line => CitationPattern().Matches(line))
                .Select(citation => (File: file, Citation: citation)))
            .ToList();
        var broken = citations.Where(static found => !Exists(found.Citation))
            .Select(static found => $"{found.File} cites {found.Citation}")
            .ToList();

        Assert.InRange(citations.Count, 200, int.MaxValue);
        Assert.True(broken.Count == 0, $"{broken.Count} citations are broken; fix them:\n{string.Join('\n', broken)}");
    }

    // A citation may end with its line, and so have only the heading's first words.
    private static bool Exists(Match citation)
    {
        var (page, cited) = (citation.Groups["page"].Value, citation.Groups["heading"].Value.TrimEnd());
        return RepositoryFiles.All.Contains(page) && RepositoryFiles.Lines(page)
            .Any(line => line.StartsWith('#') && line.TrimStart('#', ' ').StartsWith(cited, StringComparison.Ordinal));
    }

    [GeneratedRegex(@"(?<page>docs/[a-z]+/[a-z-]+\.md)(?:, (?<heading>[A-Z][\w ]*))?")]
    private static partial Regex CitationPattern();
}
