using System.Text.RegularExpressions;

namespace Raft.Tests.Documentation.Reference;

/// <summary>Writes the Markdown of the generated pages.</summary>
internal static partial class MarkdownText
{
    private const int MaxColumns = 120;

    /// <summary>Returns an empty line, followed by a table's heading.</summary>
    public static string[] Table(params string[] columns) =>
        [string.Empty, Row(columns), $"|{string.Concat(columns.Select(static _ => "---|"))}"];

    public static string Row(params string[] cells) =>
        $"| {string.Join(" | ", cells.Select(static cell => cell.Replace("|", @"\|", StringComparison.Ordinal)))} |";

    /// <summary>Escapes what Markdown would interpret in plain text, except within backticks.</summary>
    public static string Escape(string text) =>
        SpecialPattern().Replace(text, static match => match.Value.StartsWith('`') ? match.Value : $@"\{match.Value}");

    /// <summary>Returns an empty line, followed by the text in lines that fit the page.</summary>
    public static List<string> Paragraph(string text)
    {
        List<string> lines = [string.Empty, string.Empty];
        foreach (var word in text.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            if (lines[^1].Length + word.Length >= MaxColumns)
            {
                lines.Add(word);
            }
            else
            {
                lines[^1] = $"{lines[^1]} {word}".TrimStart();
            }
        }

        return lines;
    }

    [GeneratedRegex(@"`[^`]*`|[<*]|__")]
    private static partial Regex SpecialPattern();
}
