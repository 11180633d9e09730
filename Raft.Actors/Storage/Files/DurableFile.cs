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
            return fcntl(file, FullSync) == 0;
        }

        return fdatasync(file) == 0;
    }

    [DllImport("libc", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int fdatasync(SafeFileHandle file);

    [DllImport("libc", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int fcntl(SafeFileHandle file, int command);

    [DllImport("kernel32", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static extern bool FlushFileBuffers(SafeFileHandle file);
}
