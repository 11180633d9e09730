namespace Raft.Tests.Infrastructure;

/// <summary>Copies a directory recursively, as an operator does to back it up or move it.</summary>
internal static class DirectoryCopy
{
    /// <summary>Copies all files, preserving their last write times and overwriting existing ones.</summary>
    public static void Create(string from, string to)
    {
        foreach (var file in Directory.EnumerateFiles(from, "*", SearchOption.AllDirectories))
        {
            var copy = Path.Combine(to, Path.GetRelativePath(from, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy, overwrite: true);
            File.SetLastWriteTimeUtc(copy, File.GetLastWriteTimeUtc(file));
            if (OperatingSystem.IsMacOS())
            {
                ResetCreationTime(copy);
            }
        }
    }

    /// <summary>
    /// Gives a copied file a new creation time, because an APFS clone and NTFS tunnelling would preserve the original's.
    /// </summary>
    public static void ResetCreationTime(string copy)
    {
        if (!OperatingSystem.IsLinux())
        {
            File.SetCreationTimeUtc(copy, TimeProvider.System.GetUtcNow().UtcDateTime);
        }
    }
}
