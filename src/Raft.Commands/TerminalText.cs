using System.Text;
using Raft.Collections.StateMachine;

namespace Raft.Commands;

/// <summary>Prints text that the application's users have typed, which must not steer the operator's terminal.</summary>
internal static class TerminalText
{
    /// <summary>Returns whether a console's code page would turn the characters that it lacks into '?'.</summary>
    public static bool IsAsciiOnly(this TextWriter output) => output.Encoding.WebName is not ("utf-8" or "utf-16");

    /// <summary>Replaces unprintable characters with <c>\uXXXX</c>. A line of JSON keeps its meaning.</summary>
    public static string Escape(string line, bool isAsciiOnly = false)
    {
        if (!line.AsSpan().ContainsAnyExceptInRange(' ', '~'))
        {
            return line;
        }

        var escaped = new StringBuilder(line.Length);
        foreach (var character in line.EnumerateRunes())
        {
            var text = character.ToString();
            escaped.Append(KeySpelling.IsPrintable(character) && (character.IsAscii || !isAsciiOnly)
                ? text
                : string.Concat(text.Select(static unit => $"\\u{(int)unit:X4}")));
        }

        return escaped.ToString();
    }

    /// <summary>Prints a line of JSON that an import reads back unchanged, whatever the console's code page.</summary>
    public static Task WriteJsonLineAsync(this TextWriter output, string json) =>
        output.WriteLineAsync(Escape(json, output.IsAsciiOnly()));
}
