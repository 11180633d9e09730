using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;

namespace Raft.Actors.Storage;

/// <summary>
/// Reads a file's creation (birth) time from the file system. Writing or renaming a file preserves it, but copying does not.
/// </summary>
internal static class FileCreationTime
{
    private const int CurrentDirectory = -100; // AT_FDCWD
    private const uint BirthTime = 0x800; // STATX_BTIME

    /// <summary>
    /// Returns the creation time as an ISO 8601 string, or null if the file does not exist or the file system does not record
    /// the time.
    /// </summary>
    public static string? Of(string path)
    {
        if (!File.Exists(path))
        {
            return null;
        }

        // On Linux, .NET substitutes another time if the birth time is unavailable, and that time changes with each write.
        return OperatingSystem.IsLinux() ? OfLinux(path)
            : File.GetCreationTimeUtc(path).ToString("yyyy-MM-dd'T'HH:mm:ss.fffffff'Z'", CultureInfo.InvariantCulture);
    }

    private static string? OfLinux(string path)
    {
        try
        {
            return statx(CurrentDirectory, Encoding.UTF8.GetBytes(path + '\0'), 0, BirthTime, out var status) == 0
                && (status.Mask & BirthTime) != 0
                ? string.Create(
                    CultureInfo.InvariantCulture,
                    $"{DateTimeOffset.FromUnixTimeSeconds(status.BirthSeconds):yyyy-MM-dd'T'HH:mm:ss}."
                    + $"{status.BirthNanoseconds:D9}Z")
                : null;
        }
        catch (EntryPointNotFoundException)
        {
            // The C library predates statx.
            return null;
        }
    }

    [DllImport("libc")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int statx(int directory, byte[] path, int flags, uint mask, out FileStatus status);

    // Linux's struct statx, whose layout is the same on all architectures.
    [StructLayout(LayoutKind.Explicit, Size = 256)]
    private readonly struct FileStatus
    {
        [FieldOffset(0)]
        public readonly uint Mask;

        [FieldOffset(80)]
        public readonly long BirthSeconds;

        [FieldOffset(88)]
        public readonly uint BirthNanoseconds;
    }
}
