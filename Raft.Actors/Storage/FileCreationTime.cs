using System.Globalization;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage;

/// <summary>
/// Reads a file's creation (birth) time from the file system. Writing or renaming a file preserves it, but copying does not.
/// </summary>
internal static class FileCreationTime
{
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
            return LinuxFileStatus.TryRead(path, followsLinks: true, out var status) && status.HasBirthTime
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
}
