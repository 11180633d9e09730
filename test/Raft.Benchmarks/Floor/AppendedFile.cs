using Microsoft.Win32.SafeHandles;
using Raft.Actors.Storage.Files;

namespace Raft.Benchmarks.Floor;

/// <summary>A preallocated file that is fsynced after each appended block, like a log segment.</summary>
internal sealed class AppendedFile : IDisposable
{
    private const long FileBytes = 16 * 1024 * 1024;

    private readonly SafeFileHandle _file;
    private readonly string _path;
    private long _end;

    public AppendedFile(string path, int bytes)
    {
        (_path, Block) = (path, new byte[bytes]);
        _file = File.OpenHandle(path, FileMode.Create, FileAccess.ReadWrite, FileShare.None, FileOptions.DeleteOnClose);
        RandomAccess.Write(_file, new byte[FileBytes], 0);
        DurableFile.Sync(_file, path);
    }

    /// <summary>The bytes to append.</summary>
    public byte[] Block { get; }

    public void Append()
    {
        RandomAccess.Write(_file, Block, _end);
        DurableFile.Sync(_file, _path);
        _end = _end + (2 * Block.Length) > FileBytes ? 0 : _end + Block.Length;
    }

    public void Dispose() => _file.Dispose();
}
