using System.Text;

namespace Raft.Actors.Common;

/// <summary>Reads a text file that a person supplies: UTF-8, or the encoding that its byte order mark names.</summary>
internal static class TextFile
{
    public const string EncodingRemedy = "save it as UTF-8";

    // Unless the encoding has the byte order mark itself, the reader replaces it with a lenient one when it meets that mark.
    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true);

    /// <summary>Opens a reader, which throws <see cref="DecoderFallbackException"/> at bytes that are not UTF-8.</summary>
    public static StreamReader Open(string path) => new(path, StrictUtf8, detectEncodingFromByteOrderMarks: true);

    /// <exception cref="IOException">The file cannot be read, or is not UTF-8. That error quotes none of its bytes.</exception>
    public static string Read(string path)
    {
        using var reader = Open(path);
        try
        {
            return reader.ReadToEnd();
        }
        catch (DecoderFallbackException invalid)
        {
            throw new IOException($"it is not UTF-8; {EncodingRemedy}", invalid);
        }
    }
}
