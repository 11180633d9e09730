using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Raft.Actors.Storage.Files;

/// <summary>
/// Keeps bulk data that will hardly be read again out of the page cache. Otherwise the kernel must find new memory for each
/// byte, which costs more than the write, and which counts toward a container's limit.
/// </summary>
internal static class PageCache
{
    private const int DontNeed = 4;

    /// <summary>Advises Linux to drop a file's synced pages. It may decline, and other systems have no such call.</summary>
    public static void Release(SafeFileHandle file)
    {
        if (OperatingSystem.IsLinux() && Environment.Is64BitProcess)
        {
            _ = posix_fadvise(file, 0, 0, DontNeed);
        }
    }

    [DllImport("libc")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int posix_fadvise(SafeFileHandle file, long offset, long length, int advice);
}
