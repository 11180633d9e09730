using System.Text;
using Raft.Actors.Common;

namespace Raft.Commands;

/// <summary>Reads the lines of an export, one at a time.</summary>
internal static class JsonLines
{
    /// <summary>Returns each line that is not blank, where the operator finds it, and how much has been read.</summary>
    /// <exception cref="IOException">The file cannot be read, or is not text.</exception>
    public static IEnumerable<(string Text, string Source, ProgressReport Progress)> Read(string file)
    {
        using var reader = TextFile.Open(file);
        var size = reader.BaseStream.CanSeek ? reader.BaseStream.Length : 0;
        var bytes = 0L;
        for (var number = 1L; ReadLine(reader, file, number) is { } line; number++)
        {
            bytes = size > 0 ? reader.BaseStream.Position : bytes + line.Length + 1;
            if (!string.IsNullOrWhiteSpace(line))
            {
                yield return (line, $"{file}, line {number}", new(bytes, size == 0 ? 0 : Math.Min(1, (double)bytes / size)));
            }
        }
    }

    private static string? ReadLine(StreamReader reader, string file, long number)
    {
        try
        {
            return reader.ReadLine();
        }
        catch (DecoderFallbackException invalid)
        {
            // The reader decodes ahead of the line that it returns.
            throw new IOException(
                $"{file} is not UTF-8, in line {number} or shortly after it; {TextFile.EncodingRemedy}", invalid);
        }
    }
}
