using Raft.Actors.Settings;

namespace Raft.Actors.Storage.Files;

/// <summary>
/// Writes a file atomically, by writing a temporary file and renaming it. A symbolic link under either name is replaced
/// rather than followed, so its target is not modified.
/// </summary>
internal static class AtomicFile
{
    /// <summary>Atomically creates or replaces a file.</summary>
    /// <param name="path">The file's path. The temporary file has <c>.new</c> appended.</param>
    /// <param name="content">
    /// Produces the content. It is called with the temporary file's path after that file is created.
    /// </param>
    /// <param name="isDurable">Whether to fsync the file and its directory.</param>
    /// <param name="mode">
    /// The permissions with which a new file is created, or null for the process default. A replaced file keeps its owner and
    /// mode. Ignored on Windows.
    /// </param>
    /// <exception cref="IOException">The write failed, or another process is creating the file concurrently.</exception>
    public static void Replace(string path, Func<string, byte[]> content, bool isDurable, UnixFileMode? mode = null)
    {
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (mode is not null && !OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = mode;
        }

        var tempPath = path + ".new";

        // A crash may have left a temporary file. If it is a symbolic link, this deletes only the link.
        File.Delete(tempPath);
        using (var file = new FileStream(tempPath, options))
        {
            file.Write(content(tempPath));
            FileOwner.Of(path)?.ApplyTo(tempPath);
            file.Flush();
            if (isDurable)
            {
                DurableFile.Sync(file.SafeFileHandle, tempPath);
            }
        }

        File.Move(tempPath, path, overwrite: true);
        if (isDurable)
        {
            DurableDirectory.Sync(Path.GetDirectoryName(Path.GetFullPath(path))!);
        }
    }

    /// <summary>Rejects a path that is a symbolic link, which would redirect the server to a file elsewhere.</summary>
    /// <exception cref="RaftConfigurationException">The path is a symbolic link.</exception>
    public static void RefuseLink(string path)
    {
        if (new FileInfo(path).LinkTarget is { } target)
        {
            throw new RaftConfigurationException(
                $"{path} is a symbolic link to {target}, which this server did not create and will not follow: remove the link");
        }
    }
}
