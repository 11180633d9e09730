using System.Buffers;
using System.Text;
using Raft.AspNetCore.Requests;

namespace Raft.AspNetCore.Keys;

/// <summary>
/// Percent-encodes and decodes arbitrary bytes in URLs. ASP.NET Core decodes a path to a string, which cannot hold arbitrary
/// bytes, and leaves %2F and invalid escapes unchanged. Keys are bytes, so the host decodes the request line itself. A plus
/// sign is not treated as a space.
/// </summary>
internal static class PercentEncoding
{
    private static readonly SearchValues<byte> Unreserved =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~/"u8);

    /// <summary>Decodes part of a request line.</summary>
    /// <param name="text">The encoded text.</param>
    /// <param name="partName">The name of the part, for error messages.</param>
    /// <param name="maximum">The maximum decoded length, in bytes.</param>
    /// <param name="tooLongStatus">The HTTP status to return if the maximum is exceeded.</param>
    /// <exception cref="RequestRefusedException">The text is incorrectly encoded or too long.</exception>
    public static byte[] Decode(
        ReadOnlySpan<char> text, string partName, int maximum, int tooLongStatus = StatusCodes.Status414UriTooLong)
    {
        var bytes = new byte[text.Length];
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
                        + "two hexadecimal digits must follow %");
                }

                bytes[length++] = (byte)((Hex(text[i + 1]) << 4) | Hex(text[i + 2]));
                i += 2;
            }
            else if (char.IsAscii(character))
            {
                bytes[length++] = (byte)character;
            }
            else
            {
                throw new RequestRefusedException(
                    StatusCodes.Status400BadRequest, $"percent-encode character {i} of the {partName}; a URL cannot contain it");
            }
        }

        return length <= maximum
            ? bytes[..length]
            : throw new RequestRefusedException(tooLongStatus, $"the {partName} has {length} bytes, but the limit is {maximum}");
    }

    /// <summary>Encodes bytes for use in a URL path.</summary>
    public static string Encode(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder(bytes.Length);
        foreach (var value in bytes)
        {
            if (Unreserved.Contains(value))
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
