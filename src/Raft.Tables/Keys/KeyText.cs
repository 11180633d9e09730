using System.Globalization;
using System.Numerics;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Raft.Tables.Formats;

namespace Raft.Tables.Keys;

/// <summary>
/// Converts keys to the text that an operator reads and types, and back, from their <see cref="KeyFormat"/> alone.
/// Commas separate the parts, as in <c>ann,(2026-01-31,7)</c>. A string that would be ambiguous is quoted as in JSON.
/// </summary>
internal static class KeyText
{
    private const string Null = "null";

    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    private static readonly Dictionary<string, SimplePart> Parts = new(StringComparer.Ordinal)
    {
        ["string"] = Part<string>(),
        ["char"] = Part<char>() with { Parse = static text => ParseChar(text) },
        ["bool"] = Part<bool>(),
        ["Guid"] = Part<Guid>(),
        ["integer"] = new(SimpleKeys.AnyInteger, static text => BigInteger.Parse(text, Invariant), Format: null),
        ["decimal"] = Part<decimal>(),
        ["double"] = Part<double>(),
        ["float"] = Part<float>(),
        ["Half"] = Part<Half>(),
        ["TimeSpan"] = Part<TimeSpan>(),
        ["TimeOnly"] = Part<TimeOnly>("HH:mm:ss.FFFFFFF"),
        ["DateOnly"] = Part<DateOnly>("O"),
        ["time"] = Part<DateTimeOffset>("yyyy-MM-ddTHH:mm:ss.FFFFFFF'Z'") with
        {
            Parse = static text => DateTimeOffset.Parse(text, Invariant, DateTimeStyles.AssumeUniversal),
        },
    };

    /// <exception cref="InvalidDataException">The bytes are not a key of that type.</exception>
    public static string Format(KeyFormat keyType, ReadOnlySpan<byte> key)
    {
        try
        {
            var text = Read(keyType, ref key);
            return !key.IsEmpty ? throw new FormatException("it is too long") : IsComposite(keyType) ? text[1..^1] : text;
        }
        catch (Exception cause) when (IsMismatch(cause))
        {
            throw new InvalidDataException($"a stored key is not of type {keyType}: {cause.Message}", cause);
        }
    }

    /// <summary>Returns a short hash of a key's text, by which an operator finds a row that a message must not name.</summary>
    public static string FingerprintOf(string text) =>
        $"#{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)).AsSpan(0, 4))}";

    /// <exception cref="FormatException">The text is not a key of that type.</exception>
    public static byte[] Parse(KeyFormat keyType, string text)
    {
        try
        {
            var bytes = new List<byte>();
            Write(keyType, IsComposite(keyType) ? $"({text})" : text, bytes);
            return [.. bytes];
        }
        catch (Exception cause) when (IsMismatch(cause))
        {
            throw new FormatException($"'{text}' is not a key of type {keyType}; write it as 'raftctl table rows' does", cause);
        }
    }

    private static bool IsMismatch(Exception cause) =>
        cause is FormatException or OverflowException or ArgumentException or JsonException or KeyNotFoundException;

    private static bool IsComposite(KeyFormat type) => type.Kind == KeyFormat.Composite;

    private static bool IsComposite(string text) => text is ['(', .., ')'];

    private static SimplePart Part<T>(string? format = null)
        where T : IParsable<T> => new(KeyCodec.Of(typeof(T)), static text => T.Parse(text, Invariant), format);

    // Half of a surrogate pair is written by its number, because UTF-8 cannot carry it.
    private static char ParseChar(string text) =>
        text is ['U', '+', .. var hex] ? (char)ushort.Parse(hex, NumberStyles.HexNumber, Invariant) : char.Parse(text);

    private static string Read(KeyFormat type, ref ReadOnlySpan<byte> bytes)
    {
        if (type is { Kind: KeyFormat.Nullable, Parts: [var nullable] })
        {
            var isNull = bytes is [0, ..];
            bytes = bytes[1..];
            return isNull ? Null : Read(nullable.Format, ref bytes);
        }

        if (IsComposite(type))
        {
            var texts = new List<string>();
            foreach (var (_, part) in type.Parts)
            {
                texts.Add(Read(part, ref bytes));
            }

            return $"({string.Join(',', texts)})";
        }

        return Parts[type.Kind].Codec.Read(ref bytes) switch
        {
            null => Null,
            char half when char.IsSurrogate(half) => $"U+{(int)half:X4}",
            IFormattable value => Quote(value.ToString(Parts[type.Kind].Format, Invariant)),
            var value => Quote(value.ToString()!),
        };
    }

    private static void Write(KeyFormat type, string text, List<byte> bytes)
    {
        if (text == Null && type.Kind is KeyFormat.Nullable or SimpleKeys.Text)
        {
            bytes.Add(0);
        }
        else if (type is { Kind: KeyFormat.Nullable, Parts: [var nullable] })
        {
            bytes.Add(1);
            Write(nullable.Format, text, bytes);
        }
        else if (IsComposite(type))
        {
            WriteParts([.. type.Parts.Select(static part => part.Format)], IsComposite(text) ? Split(text) : [], bytes);
        }
        else
        {
            var unquoted = text.StartsWith('"') ? JsonSerializer.Deserialize<string>(text)! : text;
            Parts[type.Kind].Codec.Write(bytes, Parts[type.Kind].Parse(unquoted));
        }
    }

    private static void WriteParts(List<KeyFormat> types, List<string> texts, List<byte> bytes)
    {
        if (types.Count != texts.Count)
        {
            throw new FormatException($"it has {texts.Count} parts, not {types.Count}");
        }

        foreach (var (type, text) in types.Zip(texts))
        {
            Write(type, text, bytes);
        }
    }

    private static string Quote(string text)
    {
        var isAmbiguous = text is "" or Null || text != text.Trim() || text.AsSpan().ContainsAny(",()\"");
        return isAmbiguous || text.Any(char.IsControl) ? JsonSerializer.Serialize(text, DataFormat.Options) : text;
    }

    /// <summary>Splits a text in parentheses at the commas that are neither quoted nor nested.</summary>
    private static List<string> Split(string text)
    {
        var parts = new List<string>();
        var start = 1;
        var depth = 0;
        var isQuoted = false;
        for (var i = start; i < text.Length - 1; i++)
        {
            switch (text[i])
            {
                case '\\' when isQuoted:
                    i++;
                    break;
                case '"':
                    isQuoted = !isQuoted;
                    break;
                case '(' or ')' when !isQuoted:
                    depth += text[i] == '(' ? 1 : -1;
                    break;
                case ',' when !isQuoted && depth == 0:
                    parts.Add(text[start..i].Trim());
                    start = i + 1;
                    break;
            }
        }

        parts.Add(text[start..^1].Trim());
        return parts;
    }

    private sealed record SimplePart(KeyCodec Codec, Func<string, object> Parse, string? Format);
}
