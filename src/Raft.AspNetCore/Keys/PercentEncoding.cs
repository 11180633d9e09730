using System.Buffers;
using System.Text;
using Raft.AspNetCore.Requests;

namespace Raft.AspNetCore.Keys;

/// <summary>
/// Percent-encodes and decodes arbitrary bytes in URLs. ASP.NET Core decodes a path to a string, which cannot hold arbitrary
/// bytes, and leaves %2F and invalid escapes unchanged. Keys are bytes, so the endpoints decode the request line themselves.
/// </summary>
internal static class PercentEncoding
{
    private static readonly SearchValues<byte> Unreserved =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~/"u8);

    /// <summary>Decodes part of a request line.</summary>
    /// <param name="text">The encoded text.</param>
    /// <param name="partName">The name of the part, for error messages.</param>
    /// <param name="maximum">The maximum decoded length, in bytes.</param>
    /// <param name="isInUrl">False for a key in JSON, where a character beyond ASCII may stand for itself.</param>
    /// <exception cref="RequestRefusedException">The text is incorrectly encoded or too long.</exception>
    public static byte[] Decode(ReadOnlySpan<char> text, string partName, int maximum, bool isInUrl = true)
    {
        var bytes = new byte[Encoding.UTF8.GetByteCount(text)];
        var length = 0;
        for (var i = 0; i < text.Length; i++)
        {
            var character = text[i];
            if (character == '%')
            {
                if (i + 2 >= text.Length || !char.IsAsciiHexDigit(text[i + 1]) || !char.IsAsciiHexDigit(text[i + 2]))
                {
                    throw new RequestRefusedException(
                        StatusCodes.Status400BadRequest,
                        $"the {partName} has '{text.Slice(i, Math.Min(3, text.Length - i))}' at character {i}; "
                        + "two hexadecimal digits must follow %, so write a percent sign as %25");
                }

                bytes[length++] = (byte)((Hex(text[i + 1]) << 4) | Hex(text[i + 2]));
                i += 2;
            }
            else if (char.IsAscii(character))
            {
                bytes[length++] = (byte)character;
            }
            else if (!isInUrl && Rune.DecodeFromUtf16(text[i..], out var rune, out var characters) == OperationStatus.Done)
            {
                length += rune.EncodeToUtf8(bytes.AsSpan(length));
                i += characters - 1;
            }
            else
            {
                throw new RequestRefusedException(
                    StatusCodes.Status400BadRequest, $"percent-encode character {i} of the {partName}; a URL cannot contain it");
            }
        }

        return length <= maximum
            ? bytes[..length]
            : throw new RequestRefusedException(
                StatusCodes.Status414UriTooLong, $"the {partName} has {length} bytes, but the limit is {maximum}");
    }

    /// <summary>Encodes a key, so that it names the same key in a URL's path and in its query.</summary>
    public static string Encode(ReadOnlySpan<byte> key) => Encode(key, IsRewrittenAsPath(key));

    /// <summary>Returns whether a client or proxy would turn this key into another, as tmp/../config into config.</summary>
    public static bool IsRewrittenAsPath(ReadOnlySpan<byte> key)
    {
        foreach (var range in key.Split((byte)'/'))
        {
            var segment = key[range];
            if (segment.SequenceEqual("."u8) || segment.SequenceEqual(".."u8)
                || (segment.IsEmpty && range.End.Value < key.Length))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Encodes a part of a key.</summary>
    /// <param name="bytes">The part.</param>
    /// <param name="hidesSegments">Whether the whole key <see cref="IsRewrittenAsPath"/>.</param>
    public static string Encode(ReadOnlySpan<byte> bytes, bool hidesSegments)
    {
        var text = new StringBuilder(bytes.Length);
        foreach (var value in bytes)
        {
            if (Unreserved.Contains(value) && !(hidesSegments && value is (byte)'/' or (byte)'.'))
            {
                text.Append((char)value);
            }
            else
            {
                text.Append('%').Append(value.ToString("X2", System.Globalization.CultureInfo.InvariantCulture));
            }
        }

        return text.ToString();
    }

    private static int Hex(char digit) => char.IsAsciiDigit(digit) ? digit - '0' : char.ToLowerInvariant(digit) - 'a' + 10;
}
