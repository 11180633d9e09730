using System.ComponentModel;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Raft.Actors.Storage.Files;

/// <summary>
/// Flushes a file to disk and reports failures. .NET's <c>RandomAccess.FlushToDisk</c> and <c>FileStream.Flush(true)</c>
/// return normally when fsync fails.
/// </summary>
internal static class DurableFile
{
    private const int FullSync = 51; // F_FULLFSYNC on macOS, where fsync does not flush the drive's cache.
    private const int NotValid = 22; // EINVAL
    private const int NoSuchControl = 25; // ENOTTY

    private static readonly int NotSupported = OperatingSystem.IsLinux() ? 95 : 45; // ENOTSUP

    // ERROR_INVALID_FUNCTION, ERROR_ACCESS_DENIED and ERROR_NOT_SUPPORTED, with which shares refuse to flush a directory.
    private static readonly int[] UnsupportedOnWindows = [1, 5, 50];

    /// <summary>Returns whether an error code says that the file system lacks an operation, rather than that it failed.</summary>
    public static bool IsUnsupported(int error) => OperatingSystem.IsWindows()
        ? UnsupportedOnWindows.Contains(error)
        : error is NotValid or NoSuchControl || error == NotSupported;

    /// <summary>Flushes the file's data to disk.</summary>
    /// <exception cref="IOException">
    /// The sync failed. The data may not be durable, and a later sync will not report the error again.
    /// </exception>
    public static void Sync(SafeFileHandle file, string path)
    {
        var succeeded = TrySync(file);
        if (!succeeded)
        {
            var error = new Win32Exception(Marshal.GetLastPInvokeError());
            throw new IOException($"{path} cannot be synced: {error.Message}", error);
        }
    }

    private static bool TrySync(SafeFileHandle file)
    {
        if (OperatingSystem.IsWindows())
        {
            return FlushFileBuffers(file);
        }

        if (OperatingSystem.IsMacOS())
        {
            // A network share has no F_FULLFSYNC. After any other error, fsync could succeed although data was lost.
            return fcntl(file, FullSync) == 0 || (IsUnsupported(Marshal.GetLastPInvokeError()) && fsync(file) == 0);
        }

        return fdatasync(file) == 0;
    }

    [DllImport("libc", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int fdatasync(SafeFileHandle file);

    [DllImport("libc", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int fsync(SafeFileHandle file);

    [DllImport("libc", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int fcntl(SafeFileHandle file, int command);

    [DllImport("kernel32", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static extern bool FlushFileBuffers(SafeFileHandle file);
}
