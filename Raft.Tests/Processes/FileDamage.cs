namespace Raft.Tests.Processes;

/// <summary>Damages a file that a running server may have open, or may just have deleted.</summary>
internal static class FileDamage
{
    private const int PageBytes = 4096;

    /// <summary>Flips a random bit or zeroes a random page, and describes what it did.</summary>
    public static string Inflict(string path, Random random)
    {
        try
        {
            using var file = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
            var length = RandomAccess.GetLength(file);
            var offset = random.NextInt64(length);
            if (random.Next(2) == 0)
            {
                offset -= offset % PageBytes;
                RandomAccess.Write(file, new byte[Math.Min(PageBytes, length - offset)], offset);
                return $"zeroed the page at {offset} of {Path.GetFileName(path)}";
            }

            var octet = new byte[1];
            RandomAccess.Read(file, octet, offset);
            octet[0] ^= (byte)(1 << random.Next(8));
            RandomAccess.Write(file, octet, offset);
            return $"flipped a bit at {offset} of {Path.GetFileName(path)}";
        }
        catch (Exception gone) when (gone is FileNotFoundException or DirectoryNotFoundException)
        {
            return $"{Path.GetFileName(path)} was deleted before it could be damaged";
        }
    }
}
