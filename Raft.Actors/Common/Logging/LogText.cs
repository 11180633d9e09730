namespace Raft.Actors.Common.Logging;

/// <summary>
/// Sanitizes untrusted text for logging, so that it cannot inject terminal control sequences or fill the disk.
/// </summary>
internal static class LogText
{
    /// <summary>The maximum number of characters that are logged.</summary>
    public const int MaxLength = 400;

    /// <summary>Replaces unprintable characters with question marks, and truncates text that is too long.</summary>
    public static string Sanitize(string text)
    {
        if (text.Length <= MaxLength && !text.Any(IsUnprintable))
        {
            return text;
        }

        var shown = text.Length <= MaxLength ? text : text[..MaxLength];
        var clean = string.Create(shown.Length, shown, static (characters, source) =>
        {
            for (var position = 0; position < characters.Length; position++)
            {
                characters[position] = IsUnprintable(source[position]) ? '?' : source[position];
            }
        });
        return text.Length <= MaxLength ? clean : $"{clean}… ({text.Length} characters)";
    }

    // Control characters, and characters that can reorder or hide text or break a line: format characters, separators and
    // surrogates.
    private static bool IsUnprintable(char character) => char.GetUnicodeCategory(character)
        is System.Globalization.UnicodeCategory.Control
        or System.Globalization.UnicodeCategory.Format
        or System.Globalization.UnicodeCategory.LineSeparator
        or System.Globalization.UnicodeCategory.ParagraphSeparator
        or System.Globalization.UnicodeCategory.Surrogate
        or System.Globalization.UnicodeCategory.PrivateUse
        or System.Globalization.UnicodeCategory.OtherNotAssigned;
}
