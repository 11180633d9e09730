using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Raft.Actors.Storage.Files;

/// <summary>Creates and syncs directories so that they survive a power failure.</summary>
internal static class DurableDirectory
{
    // A flush needs some right to write. Every user has this one even for the root of a drive.
    private const uint AddSubdirectory = 0x4; // FILE_ADD_SUBDIRECTORY
    private const uint BackupSemantics = 0x2000000; // FILE_FLAG_BACKUP_SEMANTICS, without which no directory opens.

    /// <summary>
    /// Creates <c>{root}/{group}/{server}</c> and any missing ancestors, and fsyncs the parent of each: a file is durable
    /// only if every directory entry on its path is. SQLite syncs the directory that contains its files, but not the
    /// ancestors.
    /// </summary>
    public static string Create(string root, string group, string server)
    {
        var path = Path.Combine(root, group, server);
        var missing = new Stack<string>();
        for (var ancestor = path; ancestor is not null && !Directory.Exists(ancestor); ancestor = Path.GetDirectoryName(ancestor))
        {
            missing.Push(ancestor);
        }

        PrivateFiles.CreateRoot(path);

        // Sync the entries of the group and server directories even if they already existed: the power may have failed before
        // an earlier start synced them.
        var parents = missing.Select(created => Path.GetDirectoryName(created)!).Append(root).Append(Path.Combine(root, group));
        foreach (var parent in parents.Distinct())
        {
            Sync(parent);
        }

        return path;
    }

    // Uses system calls because .NET cannot open a directory, and its Flush(true) ignores fsync errors.
    public static void Sync(string directory)
    {
        if (OperatingSystem.IsWindows())
        {
            SyncOnWindows(directory);
            return;
        }

        var handle = open(Encoding.UTF8.GetBytes(directory + '\0'), 0);
        if (handle < 0)
        {
            throw Failure("opened", directory);
        }

        try
        {
            if (fsync(handle) != 0)
            {
                throw Failure("synced", directory);
            }
        }
        finally
        {
            _ = close(handle);
        }
    }

    /// <summary>
    /// Syncs a directory for a backup. Some network shares have no such operation, and leave it to their server. A journal must
    /// not be on one, so it uses <see cref="Sync"/>.
    /// </summary>
    public static void SyncIfSupported(string directory)
    {
        try
        {
            Sync(directory);
        }
        catch (IOException failure) when (failure.InnerException is Win32Exception cause
            && DurableFile.IsUnsupported(cause.NativeErrorCode))
        {
            // No call could make the entry more durable.
        }
    }

    // NTFS logs a rename, but writes that log lazily. A flush of the directory persists its structure (MS-FSA, "Server Requests
    // Flushing Cached Data").
    private static void SyncOnWindows(string directory)
    {
        // The prefix lifts the limit of 260 characters.
        var path = Path.GetFullPath(directory);
        var longPath = path switch
        {
            ['\\', '\\', '?' or '.', '\\', ..] => path,
            ['\\', '\\', .. var share] => $@"\\?\UNC\{share}",
            _ => $@"\\?\{path}",
        };
        using var handle = CreateFileW(
            longPath, AddSubdirectory, FileShare.ReadWrite | FileShare.Delete, security: 0, FileMode.Open, BackupSemantics, 0);
        if (handle.IsInvalid)
        {
            throw Failure("opened", directory);
        }

        DurableFile.Sync(handle, directory);
    }

    private static IOException Failure(string verb, string directory)
    {
        var error = new Win32Exception(Marshal.GetLastPInvokeError());
        return new IOException($"{directory} cannot be {verb}: {error.Message}", error);
    }

    [DllImport("libc", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int open(byte[] path, int flags);

    [DllImport("libc", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int fsync(int handle);

    [DllImport("libc", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int close(int handle);

    [DllImport("kernel32", SetLastError = true, CharSet = CharSet.Unicode)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern SafeFileHandle CreateFileW(
        string path, uint access, FileShare share, nint security, FileMode mode, uint flags, nint template);
}
