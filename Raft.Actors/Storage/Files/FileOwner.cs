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
    private const UnixFileMode ReadAndWrite = (UnixFileMode)0b110_110_110;

    /// <summary>Returns the owner of a file or directory, or null if it does not exist or on Windows.</summary>
    public static FileOwner? Of(string path)
    {
        if (OperatingSystem.IsWindows() || !Path.Exists(path))
        {
            return null;
        }

        try
        {
            return OperatingSystem.IsLinux() && LinuxFileStatus.TryRead(path, followsLinks: false, out var status)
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

            if (lchown(Encoding.UTF8.GetBytes(path + '\0'), user, Group) != 0)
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

    [DllImport("libc", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int lchown(byte[] path, uint user, uint group);
}
