using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Text;

namespace Raft.Actors.Storage.Files;

/// <summary>
/// A file's owner and permissions. An administrator may run a command as root, and the server must still be able to write the
/// files that the command creates.
/// </summary>
/// <param name="User">The user id, or null if statx is unavailable, as on any system but Linux.</param>
/// <param name="Group">The group id.</param>
/// <param name="Mode">The permissions.</param>
internal readonly record struct FileOwner(uint? User, uint Group, UnixFileMode Mode)
{
    private const int CurrentDirectory = -100; // AT_FDCWD
    private const int NoFollowLinks = 0x100; // AT_SYMLINK_NOFOLLOW
    private const UnixFileMode ReadAndWrite = (UnixFileMode)0b110_110_110;
    private const uint OwnerAndMode = 0x1A; // STATX_MODE | STATX_UID | STATX_GID

    /// <summary>Returns the owner of a file or directory, or null if it does not exist or on Windows.</summary>
    public static FileOwner? Of(string path)
    {
        if (OperatingSystem.IsWindows() || !Path.Exists(path))
        {
            return null;
        }

        try
        {
            return OperatingSystem.IsLinux() && statx(
                CurrentDirectory, NullTerminated(path), NoFollowLinks, OwnerAndMode, out var status) == 0
                ? new FileOwner(status.User, status.Group, (UnixFileMode)(status.Mode & 0xFFF))
                : new FileOwner(null, 0, File.GetUnixFileMode(path));
        }
        catch (EntryPointNotFoundException)
        {
            // The C library predates statx.
            return new FileOwner(null, 0, File.GetUnixFileMode(path));
        }
    }

    /// <summary>
    /// Applies this owner and mode to a new file, or this owner to a new directory. Only root can change ownership, so a file
    /// created by any other user is left unchanged.
    /// </summary>
    /// <exception cref="IOException">The file system rejected the change.</exception>
    public void ApplyTo(string path)
    {
        if (OperatingSystem.IsWindows() || Of(path) is not { } current || current == this)
        {
            return;
        }

        if (User is { } user && (current.User, current.Group) != (User, Group))
        {
            if (!Environment.IsPrivilegedProcess)
            {
                return;
            }

            if (lchown(NullTerminated(path), user, Group) != 0)
            {
                var error = new Win32Exception(Marshal.GetLastPInvokeError());
                throw new IOException(
                    $"failed to change the owner of {path} to user {user}, whose server must write to it: "
                        + $"{error.Message}", error);
            }
        }

        if (File.Exists(path))
        {
            // Drop the execute bits, which are set if the mode was taken from a directory.
            File.SetUnixFileMode(path, Mode & ReadAndWrite);
        }
    }

    private static byte[] NullTerminated(string path) => Encoding.UTF8.GetBytes(path + '\0');

    [DllImport("libc", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int lchown(byte[] path, uint user, uint group);

    [DllImport("libc")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int statx(int directory, byte[] path, int flags, uint mask, out FileStatus status);

    // Linux's struct statx, whose layout is the same on all architectures.
    [StructLayout(LayoutKind.Explicit, Size = 256)]
    private readonly struct FileStatus
    {
        [FieldOffset(20)]
        public readonly uint User;

        [FieldOffset(24)]
        public readonly uint Group;

        [FieldOffset(28)]
        public readonly ushort Mode;
    }
}
