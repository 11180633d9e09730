namespace Raft.Actors.Storage.Files;

/// <summary>
/// Writes a file atomically, by writing a temporary file and renaming it. A symbolic link under either name is replaced
/// rather than followed, so its target is not modified.
/// </summary>
internal static class AtomicFile
{
    /// <summary>Atomically creates or replaces a file in the operating system's file system.</summary>
    public static void Replace(string path, Func<string, byte[]> content, bool isDurable, bool isPublic = false) =>
        Replace(LocalFileSystem.Instance, path, content, isDurable, isPublic);

    /// <summary>Atomically creates or replaces a file.</summary>
    /// <param name="fileSystem">The file system.</param>
    /// <param name="path">The file's path. The temporary file has <c>.new</c> appended.</param>
    /// <param name="content">
    /// Produces the content. It is called with the temporary file's path after that file is created.
    /// </param>
    /// <param name="isDurable">Whether to fsync the file and its directory.</param>
    /// <param name="isPublic">Whether other users may read a new file. A replaced file keeps its owner and mode.</param>
    /// <exception cref="IOException">The write failed, or another process is creating the file concurrently.</exception>
    public static void Replace(
        IFileSystem fileSystem, string path, Func<string, byte[]> content, bool isDurable, bool isPublic = false) =>
        Replace(fileSystem, path, (file, tempPath) => file.Write(content(tempPath), 0), isDurable, isPublic);

    /// <summary>Atomically creates or replaces a file. The callback writes to the temporary file, whose path it gets.</summary>
    public static void Replace(
        IFileSystem fileSystem, string path, Action<IFile, string> write, bool isDurable, bool isPublic = false)
    {
        var tempPath = path + ".new";

        // A crash may have left a temporary file. If it is a symbolic link, this deletes only the link.
        fileSystem.Delete(tempPath);
        using (var file = fileSystem.Create(tempPath, isPublic))
        {
            write(file, tempPath);
            fileSystem.CopyOwner(path, tempPath);
            if (isDurable)
            {
                file.Sync();
            }
        }

        fileSystem.Move(tempPath, path, overwrite: true);
        if (isDurable)
        {
            fileSystem.SyncDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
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
