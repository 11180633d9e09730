using System.Text.RegularExpressions;

namespace Raft.Tests.Documentation;

/// <summary>Extracts inline code, links and headings from a Markdown file. Fenced code blocks are skipped.</summary>
public static partial class Markdown
{
    /// <summary>Returns the inline code spans with their line numbers.</summary>
    public static IEnumerable<(int Line, string Text)> Code(IEnumerable<string> lines) => Matches(lines, CodePattern());

    /// <summary>Returns the link targets with their line numbers.</summary>
    public static IEnumerable<(int Line, string Text)> Links(IEnumerable<string> lines) => Matches(lines, LinkPattern());

    /// <summary>Returns the heading anchors as GitHub generates them.</summary>
    public static IEnumerable<string> Anchors(IEnumerable<string> lines) => Text(lines)
        .Where(static line => line.Text.StartsWith('#'))
        .Select(static line => line.Text.TrimStart('#').Trim().ToLowerInvariant())
        .Select(static heading => DroppedPattern().Replace(heading, "").Replace(' ', '-'));

    private static IEnumerable<(int Line, string Text)> Matches(IEnumerable<string> lines, Regex pattern) =>
        Text(lines).SelectMany(line => pattern.Matches(line.Text).Select(match => (line.Line, match.Groups[1].Value)));

    private static IEnumerable<(int Line, string Text)> Text(IEnumerable<string> lines)
    {
        var inBlock = false;
        var number = 0;
        foreach (var line in lines)
        {
            number++;
            if (line.TrimStart().StartsWith("```", StringComparison.Ordinal))
            {
                inBlock = !inBlock;
            }
            else if (!inBlock)
            {
                yield return (number, line);
            }
        }
    }

    [GeneratedRegex("`([^`]+)`")]
    private static partial Regex CodePattern();

    [GeneratedRegex(@"\]\(([^)\s]+)\)")]
    private static partial Regex LinkPattern();

    /// <summary>Matches the characters that GitHub removes from a heading to form its anchor.</summary>
    [GeneratedRegex(@"[^\w\- ]")]
    private static partial Regex DroppedPattern();
}
