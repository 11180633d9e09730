using System.Runtime.InteropServices;
using System.Text;

namespace Raft.Actors.Storage.Files;

/// <summary>Distinguishes a file or directory from another one that takes its path later.</summary>
/// <param name="Inode">The inode number on Linux; 0 elsewhere.</param>
/// <param name="CreatedAt">The creation time in the platform's unit; 0 if it is unknown. Inode numbers are reused.</param>
internal readonly record struct FileIdentity(ulong Inode, long CreatedAt)
{
    private const int CurrentDirectory = -100; // AT_FDCWD
    private const uint InodeField = 0x100; // STATX_INO
    private const uint BirthTimeField = 0x800; // STATX_BTIME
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
        if (statx(CurrentDirectory, Encoding.UTF8.GetBytes(path + '\0'), 0, InodeField | BirthTimeField, out var status) == 0)
        {
            var createdAt = (status.Mask & BirthTimeField) == 0 ? 0 : (status.BirthSeconds << 30) + status.BirthNanoseconds;
            return new FileIdentity(status.Inode, createdAt);
        }

        var error = Marshal.GetLastPInvokeError();
        return error is NoEntry or NotADirectory
            ? null
            : throw new IOException($"{path}: {Marshal.GetPInvokeErrorMessage(error)}");
    }

    [DllImport("libc", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int statx(int directory, byte[] path, int flags, uint mask, out FileStatus status);

    // Linux's struct statx, whose layout is the same on all architectures.
    [StructLayout(LayoutKind.Explicit, Size = 256)]
    private readonly struct FileStatus
    {
        [FieldOffset(0)]
        public readonly uint Mask;

        [FieldOffset(32)]
        public readonly ulong Inode;

        [FieldOffset(80)]
        public readonly long BirthSeconds;

        [FieldOffset(88)]
        public readonly uint BirthNanoseconds;
    }
}
