using Raft.Tests.Documentation;
using Raft.Tests.Processes;

namespace Raft.Tests.Packages;

public sealed class ChangelogTests
{
    /// <summary>Marks code that only serves an earlier release's processes (docs/internals/releasing.md, Releasing).</summary>
    private const string Marker = "COMPAT(";

    /// <summary>
    /// A version counts as released unless its changelog heading says otherwise, so this test does not depend on a date
    /// format.
    /// </summary>
    [Fact]
    public void Each_release_has_recorded_data()
    {
        var headings = RepositoryFiles.Lines("CHANGELOG.md").Where(static line => line is ['#', '#', ' ', ..]).ToArray();
        var released = headings.Where(static heading => !heading.Contains("(not released", StringComparison.Ordinal));

        Assert.NotEmpty(headings);
        Assert.All(released, static heading => Assert.True(
            RecordedRelease.Versions.Contains(heading.Split(' ')[1]),
            $"CHANGELOG.md has '{heading}', but that release has no recorded data (docs/internals/recorded-releases.md, Recorded "
                + "releases)"));
    }

    [Fact]
    public void Workarounds_serve_only_the_previous_release()
    {
        var previous = RepositoryFiles.Lines("CHANGELOG.md").Where(static line => line is ['#', '#', ' ', ..]).ElementAt(1);
        var current = $"{Marker}{previous.Split(' ')[1]})";

        var outdated = RepositoryFiles.All.Where(static file => file.EndsWith(".cs", StringComparison.Ordinal))
            .Where(file => RepositoryFiles.Lines(file).Any(line =>
                line.Contains($"// {Marker}", StringComparison.Ordinal) && !line.Contains(current, StringComparison.Ordinal)));

        Assert.Empty(outdated);
    }
}
