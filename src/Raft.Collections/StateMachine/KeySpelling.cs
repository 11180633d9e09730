using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Raft.Collections.StateMachine;

/// <summary>
/// Converts between a key's bytes and the text that an operator reads and types. A printable key stands for itself. Any other is
/// in double quotes, with <c>\xHH</c> for each byte that cannot be shown, as in <c>"line\x0Abreak"</c>.
/// </summary>
internal static partial class KeySpelling
{
    /// <summary>Returns the text that <see cref="Parse"/> converts to this key, and to no other.</summary>
    /// <param name="key">The key.</param>
    /// <param name="isAsciiOnly">Whether the text goes to a console that would print '?' for other characters.</param>
    public static string Format(ReadOnlySpan<byte> key, bool isAsciiOnly = false)
    {
        var text = Encoding.UTF8.GetString(key);
        var escaped = new StringBuilder(key.Length);
        var needsQuotes = IsQuoted(text) || key.IsEmpty;
        for (var position = 0; position < key.Length;)
        {
            // Invalid bytes decode to the replacement character, which is not printable.
            _ = Rune.DecodeFromUtf8(key[position..], out var character, out var length);
            var isHidden = !IsPrintable(character) || (isAsciiOnly && !character.IsAscii) || IsMisread(key, position);
            needsQuotes |= isHidden;
            if (isHidden || character.Value is '"' or '\\')
            {
                foreach (var value in key.Slice(position, length))
                {
                    escaped.Append(CultureInfo.InvariantCulture, $"\\x{value:X2}");
                }
            }
            else
            {
                escaped.Append(character.ToString());
            }

            position += length;
        }

        return needsQuotes ? $"\"{escaped}\"" : text;
    }

    /// <summary>Returns the key that a text names; null if the text has lost bytes that were not UTF-8.</summary>
    public static byte[]? Parse(string text)
    {
        // Unpaired surrogates enumerate as the replacement character too.
        if (text.EnumerateRunes().Contains(Rune.ReplacementChar))
        {
            return null;
        }

        if (!IsQuoted(text))
        {
            return Encoding.UTF8.GetBytes(text);
        }

        var parts = text[1..^1].Split("\\x");
        var key = new ArrayBufferWriter<byte>();
        Encoding.UTF8.GetBytes(parts[0], key);
        foreach (var part in parts.Skip(1))
        {
            key.Write(Convert.FromHexString(part.AsSpan(0, 2)));
            Encoding.UTF8.GetBytes(part.AsSpan(2), key);
        }

        return key.WrittenSpan.ToArray();
    }

    /// <summary>Returns whether a terminal shows a character, and does nothing else with it.</summary>
    public static bool IsPrintable(Rune character) => character.Value == ' '
        || (character != Rune.ReplacementChar && !IsBlank(character) && Rune.GetUnicodeCategory(character) is not (
            UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.SpaceSeparator or UnicodeCategory.LineSeparator
            or UnicodeCategory.ParagraphSeparator or UnicodeCategory.PrivateUse or UnicodeCategory.OtherNotAssigned));

    // Unicode's default-ignorable letters and marks, and the empty Braille pattern.
    private static bool IsBlank(Rune character) => character.Value is 0x034F or 0x115F or 0x1160 or 0x17B4 or 0x17B5
        or (>= 0x180B and <= 0x180F) or 0x2800 or 0x3164 or (>= 0xFE00 and <= 0xFE0F) or 0xFFA0 or (>= 0xE0100 and <= 0xE01EF);

    // Quotes without an escape are part of the key, so that such a key is listed as it was typed.
    private static bool IsQuoted(string text) =>
        text == "\"\"" || (text.Contains('\\', StringComparison.Ordinal) && QuotedKey().IsMatch(text));

    // In the line "key = value", a space at either end is invisible, and a separator within the key would end it early.
    private static bool IsMisread(ReadOnlySpan<byte> key, int position) => key[position] switch
    {
        (byte)' ' => position == 0 || position == key.Length - 1,
        (byte)'=' => key[..position].EndsWith((byte)' ') && key[(position + 1)..] is [] or [(byte)' ', ..],
        _ => false,
    };

    [GeneratedRegex("""\A"(?>[^"\\]+|\\x[0-9A-Fa-f]{2})*"\z""")]
    private static partial Regex QuotedKey();
}
