using System.Runtime.InteropServices;

namespace Raft.Actors.Storage.Files;

/// <summary>Distinguishes a file or directory from another one that takes its path later.</summary>
/// <param name="Inode">The inode number on Linux; 0 elsewhere.</param>
/// <param name="CreatedAt">The creation time in the platform's unit; 0 if it is unknown. Inode numbers are reused.</param>
internal readonly record struct FileIdentity(ulong Inode, long CreatedAt)
{
    private const int NoEntry = 2; // ENOENT
    private const int NotADirectory = 20; // ENOTDIR

    /// <summary>Returns the identity of what is at a path, or null if nothing is there.</summary>
    /// <exception cref="IOException">The file system does not say.</exception>
    public static FileIdentity? Of(string path)
    {
        try
        {
            return OperatingSystem.IsLinux() ? OfLinux(path) : OfCreationTime(path);
        }
        catch (Exception absence) when (absence is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
        catch (Exception failure) when (failure is UnauthorizedAccessException or EntryPointNotFoundException)
        {
            throw new IOException($"{path}: {failure.Message}", failure);
        }
    }

    private static FileIdentity OfCreationTime(string path)
    {
        // Unlike the creation time, the attributes of a missing file throw.
        _ = File.GetAttributes(path);
        return new FileIdentity(0, File.GetCreationTimeUtc(path).Ticks);
    }

    private static FileIdentity? OfLinux(string path)
    {
        if (LinuxFileStatus.TryRead(path, followsLinks: true, out var status))
        {
            var createdAt = status.HasBirthTime ? (status.BirthSeconds << 30) + status.BirthNanoseconds : 0;
            return new FileIdentity(status.Inode, createdAt);
        }

        var error = Marshal.GetLastPInvokeError();
        return error is NoEntry or NotADirectory
            ? null
            : throw new IOException($"{path}: {Marshal.GetPInvokeErrorMessage(error)}");
    }
}
