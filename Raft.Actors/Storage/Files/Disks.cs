namespace Raft.Actors.Storage.Files;

/// <summary>Measures the file systems that hold the servers' data.</summary>
internal static class Disks
{
    /// <summary>
    /// Returns the free and total bytes of a directory's file system. Returns null if the directory does not exist, as when the
    /// data is in a database, or if the platform cannot measure it, as for a UNC path on Windows.
    /// </summary>
    public static (long Free, long Total)? Measure(string directory)
    {
        try
        {
            return Directory.Exists(directory) && new DriveInfo(directory) is var disk
                ? (disk.AvailableFreeSpace, disk.TotalSize)
                : null;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or ArgumentException)
        {
            // A failed measurement must not stop the node. If the disk itself is at fault, the next write reports that.
            return null;
        }
    }
}
