namespace Raft.Tests.Infrastructure;

/// <summary>Copies a directory with all below it, as an operator does who keeps it or moves it.</summary>
internal static class DirectoryCopy
{
    /// <summary>Copies files with the times at which they were written last, over what is there.</summary>
    public static void Make(string from, string to)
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

    /// <summary>Gives a copy its own creation time. An APFS clone and NTFS tunnelling preserve the original's.</summary>
    public static void ResetCreationTime(string copy)
    {
        if (!OperatingSystem.IsLinux())
        {
            File.SetCreationTimeUtc(copy, TimeProvider.System.GetUtcNow().UtcDateTime);
        }
    }
}
