using System.Text.RegularExpressions;
using static Raft.Tests.Documentation.Reference.MarkdownText;

namespace Raft.Tests.Documentation.Reference;

/// <summary>Lists the settings of the files that hold the defaults, each with the comment above it.</summary>
internal static partial class SettingsPage
{
    private static readonly (string File, string Root)[] Sources =
    [
        ("Raft.Actors/reference.conf", "raft"),
        ("src/Raft.Hosting/reference.conf", "raft"),
        ("src/Raft.Persistence/reference.conf", "raft"),
        ("hocon/defaults.conf", "host"),
    ];

    public static IEnumerable<string> Generate()
    {
        var entries = Sources.SelectMany(static source => Parse(source.File)
            .Where(entry => entry.Section.Split('.')[0] == source.Root)).ToList();
        foreach (var section in entries.GroupBy(static entry => entry.Section))
        {
            var settings = section.Where(static entry => entry.Key is not null).ToList();

            // The comment above a top-level section is about its file.
            var comments = section.Where(static entry => entry is { Key: null, Comment.Length: > 0 })
                .Where(static entry => entry.Section.Contains('.', StringComparison.Ordinal));
            string[] lines =
            [
                string.Empty,
                $"## {section.Key}",
                .. comments.SelectMany(static entry => Paragraph(entry.Comment)),
                .. Table("Key", "Default", "Meaning"),
                .. settings.Select(static entry => Row($"`{entry.Key}`", $"`{entry.Default}`", entry.Comment)),
            ];
            foreach (var line in settings.Count > 0 ? lines : [])
            {
                yield return line;
            }
        }
    }

    // Akka's parser drops comments. The files have one setting or one brace on each line, which is all that this reads.
    private static IEnumerable<Entry> Parse(string file)
    {
        List<string> sections = [];
        List<string> comment = [];
        foreach (var line in RepositoryFiles.Lines(file).Select(static line => line.Trim()))
        {
            if (line.StartsWith('#'))
            {
                comment.Add(line[1..]);
                continue;
            }

            if (line.EndsWith('{'))
            {
                sections.Add(line[..^1].Trim());
                yield return new Entry(string.Join('.', sections), Key: null, Default: null, Format(comment));
            }
            else if (line == "}")
            {
                sections.RemoveAt(sections.Count - 1);
            }
            else if (line.Length > 0)
            {
                var setting = SettingPattern().Match(line);
                Assert.True(setting.Success, $"{file} has a line that is neither a setting nor a brace: {line}");
                yield return new Entry(
                    string.Join('.', sections), setting.Groups["key"].Value, setting.Groups["value"].Value, Format(comment));
            }

            comment.Clear();
        }
    }

    // An indented line of a comment is an example or one of several choices, so it keeps a line of its own.
    private static string Format(List<string> comment)
    {
        var text = string.Concat(comment.Select((line, index) =>
        {
            var isOwnLine = IsIndented(line) || (index > 0 && IsIndented(comment[index - 1]));
            var isContinued = line.StartsWith(new string(' ', 10), StringComparison.Ordinal);
            var words = Escape(line.Trim());
            return isOwnLine && !isContinued && index > 0
                ? $"<br>{GapPattern().Replace(words, ": ", count: 1)}"
                : $" {words}";
        }));
        return PagePattern().Replace(text.Trim(), "[${page}](../${page})");

        static bool IsIndented(string line) => line.StartsWith("  ", StringComparison.Ordinal);
    }

    [GeneratedRegex(@"^(?<key>\S+) +(?:= +)?(?<value>.+)$")]
    private static partial Regex SettingPattern();

    [GeneratedRegex(@"(?<=^\S+) {2,}(?=[^{ ])")]
    private static partial Regex GapPattern();

    [GeneratedRegex(@"docs/(?<page>[a-z/-]+\.md)")]
    private static partial Regex PagePattern();

    /// <summary>A setting, or the beginning of a section if <paramref name="Key"/> is null.</summary>
    private sealed record Entry(string Section, string? Key, string? Default, string Comment);
}
