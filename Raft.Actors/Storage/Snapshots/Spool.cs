using System.Buffers;
using Microsoft.Win32.SafeHandles;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage.Snapshots;

/// <summary>
/// An append-only sequence of bytes, whose head is in memory and whose tail is in a temporary file. The file is not durable:
/// after a restart, the bytes come from the log and the snapshots again.
/// </summary>
/// <param name="directory">The directory for the file; null to keep all bytes in memory, as the simulation does.</param>
internal sealed class Spool(string? directory) : IDisposable
{
    public const int HeadBytes = 1024 * 1024;

    private const int BlockBytes = 64 * 1024;
    private const int BytesPerSync = 2 * 1024 * 1024;

    private readonly ArrayBufferWriter<byte> _head = new();
    private SafeFileHandle? _tail;
    private long _syncedLength;
    private long _releasedLength;
    private bool _isDisposed;

    // The owner and each open snapshot. Snapshots are read and disposed on other threads, and may outlive the owner.
    private int _references = 1;

    public long Length { get; private set; }

    public void Append(ReadOnlySpan<byte> bytes)
    {
        var inHead = directory is null ? bytes.Length : Math.Min(bytes.Length, HeadBytes - _head.WrittenCount);
        _head.Write(bytes[..inHead]);
        if (inHead < bytes.Length)
        {
            RandomAccess.Write(_tail ??= CreateFile(directory!), bytes[inHead..], Length + inHead - HeadBytes);
        }

        Length += bytes.Length;
    }

    /// <summary>
    /// Syncs the file if it has grown by a few megabytes. The kernel would otherwise write hundreds of megabytes at once, and
    /// every journal on the disk would wait behind them.
    /// </summary>
    public void SyncIfDue()
    {
        if (_tail is not null && Length - _syncedLength >= BytesPerSync)
        {
            DurableFile.Sync(_tail, directory!);
            _syncedLength = Length;
        }
    }

    /// <summary>Releases the synced bytes from the page cache. Reading them still works, but needs the disk.</summary>
    public void ReleaseCache()
    {
        if (_syncedLength > _releasedLength)
        {
            PageCache.Release(_tail!);
            _releasedLength = _syncedLength;
        }
    }

    /// <summary>Returns a view of the bytes so far, which stays readable after this instance is disposed.</summary>
    public IStateMachineSnapshot TakeSnapshot()
    {
        Interlocked.Increment(ref _references);
        return new View(this, _head.WrittenMemory, Length);
    }

    public void Dispose()
    {
        if (!_isDisposed)
        {
            _isDisposed = true;
            Release();
        }
    }

    // Unlink the file at once, so that a crash leaves nothing to clean up.
    private static SafeFileHandle CreateFile(string directory)
    {
        var path = Path.Combine(PrivateFiles.CreateRoot(directory).FullName, $"spool-{Path.GetRandomFileName()}");
        var file = PrivateFiles.CreateHandle(path, FileShare.Delete);
        File.Delete(path);
        return file;
    }

    private void Read(ReadOnlySpan<byte> head, long offset, Span<byte> destination)
    {
        var rest = head[(int)Math.Min(offset, head.Length)..];
        var done = Math.Min(rest.Length, destination.Length);
        rest[..done].CopyTo(destination);
        while (done < destination.Length)
        {
            var count = RandomAccess.Read(_tail!, destination[done..], offset + done - HeadBytes);
            done += count > 0 ? count : throw new EndOfStreamException($"the temporary file ends at byte {offset + done}");
        }
    }

    private void Release()
    {
        if (Interlocked.Decrement(ref _references) == 0 && _tail is not null)
        {
            // Closing frees the file's blocks, which takes a second per gigabyte. Commands must not wait for that.
            ThreadPool.UnsafeQueueUserWorkItem(static tail => tail.Dispose(), _tail, preferLocal: false);
        }
    }

    private sealed class View(Spool spool, ReadOnlyMemory<byte> head, long length) : IStateMachineSnapshot
    {
        private int _isDisposed;

        public IEnumerable<ReadOnlyMemory<byte>> Blocks()
        {
            var buffer = new byte[Math.Min(BlockBytes, length)];
            for (var offset = 0L; offset < length; offset += BlockBytes)
            {
                var block = buffer.AsMemory(0, (int)Math.Min(BlockBytes, length - offset));
                spool.Read(head.Span, offset, block.Span);
                yield return block;
            }
        }

        public void Dispose()
        {
            if (Interlocked.Exchange(ref _isDisposed, 1) == 0)
            {
                spool.Release();
            }
        }
    }
}
