namespace Raft.Actors.Storage.Files;

/// <summary>Measures the file systems that hold the servers' data.</summary>
internal static class Disks
{
    // ENOSPC; EDQUOT on Linux and on macOS; ERROR_DISK_FULL and ERROR_HANDLE_DISK_FULL on Windows.
    private static readonly int[] FullErrorCodes = [28, 122, 69, unchecked((int)0x80070070), unchecked((int)0x80070027)];

    /// <summary>Returns whether a write failed for lack of space.</summary>
    public static bool IsFull(IOException failure) => FullErrorCodes.Contains(failure.HResult);

    /// <summary>
    /// Returns the free and total bytes of a directory's file system. Returns null if the directory does not exist, as when the
    /// data is in a database, or if the platform cannot measure it, as for a UNC path on Windows.
    /// </summary>
    public static (long Free, long Total)? Measure(string directory) =>
        Read<(long, long)?>(directory, static disk => (disk.AvailableFreeSpace, disk.TotalSize));

    /// <summary>Describes a file system that ends with its container or machine; otherwise null.</summary>
    public static string? FindEphemeralKind(string directory) => Read(directory, disk =>
        FindEphemeralKind(directory, disk.DriveFormat, OperatingSystem.IsLinux() ? File.ReadLines("/proc/self/mountinfo") : []));

    /// <inheritdoc cref="FindEphemeralKind(string)"/>
    /// <param name="directory">The directory.</param>
    /// <param name="format">The type of its file system, according to .NET.</param>
    /// <param name="mounts">The lines of <c>/proc/self/mountinfo</c>. A later mount hides an earlier one.</param>
    internal static string? FindEphemeralKind(string directory, string format, IEnumerable<string> mounts)
    {
        var path = $"{Path.GetFullPath(directory).Replace(" ", @"\040", StringComparison.Ordinal)}/";
        var mount = mounts.Select(static line => line.Split(' '))
            .LastOrDefault(fields => fields.Length > 4
                && path.StartsWith($"{fields[4].TrimEnd('/')}/", StringComparison.Ordinal));

        // .NET follows symbolic links, but overlooks a mount whose path has a space.
        var type = mount is not null && mount[4].Contains('\\', StringComparison.Ordinal)
            ? mount[Array.IndexOf(mount, "-") + 1]
            : format;
        return type switch
        {
            "overlay" or "overlayfs" or "fuse.fuse-overlayfs" => "a container's own layer",
            "tmpfs" or "ramfs" or "udev" => "memory",
            _ when mount is not null && mount[3].Contains("/kubernetes.io~empty-dir/", StringComparison.Ordinal) =>
                "an emptyDir, which ends with its pod",
            _ => null,
        };
    }

    private static T? Read<T>(string directory, Func<DriveInfo, T> read)
    {
        try
        {
            return Directory.Exists(directory) ? read(new DriveInfo(directory)) : default;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or ArgumentException)
        {
            // A failed measurement must not stop the node. If the disk itself is at fault, the next write reports that.
            return default;
        }
    }
}
