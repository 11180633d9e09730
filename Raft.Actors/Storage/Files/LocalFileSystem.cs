using Microsoft.Win32.SafeHandles;

namespace Raft.Actors.Storage.Files;

/// <summary>The operating system's file system.</summary>
internal sealed class LocalFileSystem : IFileSystem
{
    public static readonly LocalFileSystem Instance = new();

    private const int SequentialBufferBytes = 64 * 1024;

    private static readonly EnumerationOptions AllButLinks =
        new() { RecurseSubdirectories = true, AttributesToSkip = FileAttributes.ReparsePoint };

    public bool FileExists(string path) => File.Exists(path);

    public bool DirectoryExists(string path) => Directory.Exists(path);

    public string? GetLinkTarget(string path) => new FileInfo(path).LinkTarget;

    public string[] GetFiles(string directory, string pattern) => Directory.GetFiles(directory, pattern);

    public long GetSize(string path) => Directory.Exists(path)
        ? new DirectoryInfo(path).EnumerateFiles("*", AllButLinks).Sum(static file => file.Length)
        : new FileInfo(path).Length;

    public long? GetFreeBytes(string directory) => Disks.Measure(directory)?.Free;

    public IFile Create(string path, bool isPublic = false) => new LocalFile(PrivateFiles.Create(path, isPublic));

    public IFile Open(string path, FileAccess access, FileShare share) =>
        new LocalFile(new FileStream(path, FileMode.Open, access, share, bufferSize: 0));

    public Stream OpenSequential(string path) =>
        new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, SequentialBufferBytes);

    public void CopyOwner(string from, string to) => FileOwner.Of(from)?.ApplyTo(to);

    public void Move(string from, string to, bool overwrite = false)
    {
        if (Directory.Exists(from))
        {
            OpenHandles.Retry(() => Directory.Move(from, to));
        }
        else
        {
            OpenHandles.Retry(() => File.Move(from, to, overwrite));
        }
    }

    public void Delete(string path) => OpenHandles.Retry(() => File.Delete(path));

    public void CreateDirectory(string path, bool isRoot = false)
    {
        if (isRoot)
        {
            PrivateFiles.CreateRoot(path);
        }
        else
        {
            PrivateFiles.CreateDirectory(path);
        }
    }

    public void DeleteDirectory(string path) => OpenHandles.Retry(() => Directory.Delete(path, recursive: true));

    public void SyncDirectory(string path) => DurableDirectory.Sync(path);

    public IDisposable? Watch(string path) => FilesInUse.Add(path);

    // It wraps a stream because only a stream can set the permissions of a new file.
    private sealed class LocalFile(FileStream stream) : IFile
    {
        // The stream's getter costs a system call.
        private readonly SafeFileHandle _handle = stream.SafeFileHandle;

        public long Length => RandomAccess.GetLength(_handle);

        public int Read(Span<byte> buffer, long offset)
        {
            var total = 0;
            while (total < buffer.Length && RandomAccess.Read(_handle, buffer[total..], offset + total) is > 0 and var count)
            {
                total += count;
            }

            return total;
        }

        public void Write(ReadOnlySpan<byte> bytes, long offset) => RandomAccess.Write(_handle, bytes, offset);

        public void Truncate(long length) => RandomAccess.SetLength(_handle, length);

        public void Sync() => DurableFile.Sync(_handle, stream.Name);

        public void Dispose() => stream.Dispose();
    }
}
