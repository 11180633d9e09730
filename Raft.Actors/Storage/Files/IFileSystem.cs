namespace Raft.Actors.Storage.Files;

/// <summary>
/// The file operations of the segment journal, the chunk store and the quarantines. The simulation replaces them with a file
/// system that loses what was not synced. Every operation reports a failure with an <see cref="IOException"/>.
/// </summary>
internal interface IFileSystem
{
    bool FileExists(string path);

    bool DirectoryExists(string path);

    /// <summary>Returns the target of a symbolic link, or null for any other path.</summary>
    string? GetLinkTarget(string path);

    /// <summary>Returns the paths of a directory's files that match a pattern with at most one <c>*</c>, in any order.</summary>
    string[] GetFiles(string directory, string pattern);

    /// <summary>Returns the bytes in a file, or in all files below a directory without following links.</summary>
    long GetSize(string path);

    /// <summary>Returns the free bytes on a directory's disk, or null if they cannot be measured.</summary>
    long? GetFreeBytes(string directory);

    /// <inheritdoc cref="PrivateFiles.Create"/>
    IFile Create(string path, bool isPublic = false);

    /// <summary>Opens an existing file.</summary>
    IFile Open(string path, FileAccess access, FileShare share);

    /// <summary>Opens a file for buffered, sequential reading, while others may write or delete it.</summary>
    Stream OpenSequential(string path);

    /// <summary>Gives a new file the owner and mode of another file, if that exists.</summary>
    void CopyOwner(string from, string to);

    /// <summary>Renames a file or a directory. Only a file can be overwritten.</summary>
    void Move(string from, string to, bool overwrite = false);

    /// <summary>Deletes a file if it exists.</summary>
    void Delete(string path);

    /// <summary>Creates a directory if it is missing.</summary>
    /// <param name="path">The directory's path.</param>
    /// <param name="isRoot">Whether the operator chooses the location; see <see cref="PrivateFiles.CreateRoot"/>.</param>
    void CreateDirectory(string path, bool isRoot = false);

    /// <summary>Deletes a directory with its content.</summary>
    void DeleteDirectory(string path);

    /// <summary>Makes the creations, renames and deletions in a directory durable.</summary>
    void SyncDirectory(string path);

    /// <summary>Adds a path to the <see cref="FilesInUse"/>. Returns null if the file system is not the real one.</summary>
    IDisposable? Watch(string path) => null;
}

/// <summary>An open, unbuffered file.</summary>
internal interface IFile : IDisposable
{
    long Length { get; }

    /// <summary>Fills the buffer unless the file ends first, and returns the number of bytes read.</summary>
    int Read(Span<byte> buffer, long offset);

    void Write(ReadOnlySpan<byte> bytes, long offset);

    void Truncate(long length);

    /// <inheritdoc cref="DurableFile.Sync"/>
    void Sync();
}

internal static class FileSystemExtensions
{
    public static byte[] ReadAllBytes(this IFileSystem fileSystem, string path)
    {
        using var buffer = fileSystem.ReadPooled(path);
        return buffer.Memory.ToArray();
    }

    /// <summary>Reads a whole file into a pooled buffer, which the caller may dispose.</summary>
    public static ChunkBuffer ReadPooled(this IFileSystem fileSystem, string path)
    {
        using var file = fileSystem.Open(path, FileAccess.Read, FileShare.Read);
        var length = file.Length;
        if (length > Array.MaxLength)
        {
            throw new IOException($"{path} has {length} bytes, which is too large");
        }

        var buffer = ChunkBuffer.Rent((int)length);
        return file.Read(buffer.Memory.Span, 0) == length
            ? buffer
            : throw new EndOfStreamException($"{path} ends before byte {length}");
    }
}
