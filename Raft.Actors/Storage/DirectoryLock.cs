using System.Diagnostics;
using System.Globalization;
using System.Text;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage;

/// <summary>
/// Gives one process exclusive use of a server's directory by holding its <c>lock</c> file open. The operating system
/// releases the lock when the process exits or crashes. A locked file cannot be read, so the holder is recorded in a separate
/// <c>owner</c> file.
/// </summary>
internal sealed class DirectoryLock : IDisposable
{
    public const string FileName = "lock";

    // The error codes for opening a locked file: EWOULDBLOCK on Linux and on macOS, and a sharing violation on Windows.
    private static readonly int[] LockedErrorCodes = [11, 35, unchecked((int)0x80070020)];

    private readonly FileStream _file;

    private DirectoryLock(FileStream file) => _file = file;

    /// <summary>Acquires the exclusive lock on a server's directory.</summary>
    /// <exception cref="JournalInUseException">Another process or actor system holds the lock.</exception>
    /// <exception cref="RaftConfigurationException">The directory cannot be locked.</exception>
    public static DirectoryLock Acquire(string directory, string group, ServerId server)
    {
        var path = Path.Combine(directory, FileName);
        AtomicFile.RefuseLink(path);
        if (!TryLock(path, out var file))
        {
            throw InUse(directory, group, server);
        }

        try
        {
            // Verify that locking works: .NET silently skips it if the file system has no locks or
            // DOTNET_SYSTEM_IO_DISABLEFILELOCKING is set.
            if (TryLock(path, out var second))
            {
                second!.Dispose();
                throw new RaftConfigurationException(
                    $"{path}: file locking does not work here, so a second process could open this journal; set "
                    + "raft.storage.directory to a directory on a local disk, and do not set "
                    + "DOTNET_SYSTEM_IO_DISABLEFILELOCKING");
            }

            WriteOwner(directory);
            return new DirectoryLock(file!);
        }
        catch
        {
            file!.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Acquires a shared lock for reading, which prevents the server from starting and writes nothing. If the lock file is
    /// missing or cannot be locked, returns null and sets <paramref name="note"/> to a warning.
    /// </summary>
    /// <exception cref="JournalInUseException">The server is running.</exception>
    public static DirectoryLock? AcquireShared(string directory, string group, ServerId server, out string? note)
    {
        var path = Path.Combine(directory, FileName);
        try
        {
            note = null;
            return new DirectoryLock(new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read));
        }
        catch (IOException exception) when (LockedErrorCodes.Contains(exception.HResult))
        {
            throw InUse(directory, group, server);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            note = $"{path} cannot be locked ({exception.Message}): reading without a lock; if the server starts meanwhile, "
                + "the data read may be inconsistent";
            return null;
        }
    }

    public void Dispose() => _file.Dispose();

    private static JournalInUseException InUse(string directory, string group, ServerId server) =>
        new(
            $"{DescribeOwner(directory)} is running server {server} of group {group} in {directory}; stop it first, "
                + "or give this server its own directory (raft.storage.directory)");

    private static bool TryLock(string path, out FileStream? file)
    {
        try
        {
            file = PrivateFiles.OpenOrCreate(path, FileShare.None);
            return true;
        }
        catch (IOException exception) when (LockedErrorCodes.Contains(exception.HResult))
        {
            file = null;
            return false;
        }
    }

    private static void WriteOwner(string directory)
    {
        using var process = Process.GetCurrentProcess();
        var text = string.Create(
            CultureInfo.InvariantCulture,
            $"pid {process.Id}, started {process.StartTime.ToUniversalTime():yyyy-MM-dd HH:mm:ss}Z");
        var path = Path.Combine(directory, "owner");
        try
        {
            AtomicFile.Replace(path, _ => Encoding.UTF8.GetBytes(text), isDurable: false);
        }
        catch (IOException failure) when (Disks.IsFull(failure))
        {
            // The file only improves an error message. It must not name an earlier process, or keep this one from starting.
            File.Delete(path);
        }
    }

    private static string DescribeOwner(string directory)
    {
        try
        {
            var owner = File.ReadAllText(Path.Combine(directory, "owner"));
            return owner.StartsWith($"pid {Environment.ProcessId},", StringComparison.Ordinal)
                ? $"another actor system of this process ({owner})"
                : $"another process ({owner})";
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return "another process";
        }
    }
}
