using System.Buffers;
using Raft.Actors.Storage.Files;

namespace Raft.Backups.Stores;

/// <summary>Writes a private file under a temporary name, and syncs it as it grows. It holds no thread between writes.</summary>
internal sealed class PartialFile(StoreThreads threads, FileStream file, CancellationToken abandoned) : SequentialStream
{
    // One fsync of a whole backup would stall the journals on the same disk for seconds.
    private const long BytesPerSync = 8 * 1024 * 1024;

    private long _unsynced;
    private Task _writing = Task.CompletedTask;
    private Task _syncing = Task.CompletedTask;

    public override bool CanWrite => true;

    /// <summary>Writes a file and lets the caller rename it once it is durable. It is deleted if anything fails.</summary>
    /// <param name="threads">The threads for all calls to the file system.</param>
    /// <param name="stem">The beginning of the temporary path.</param>
    /// <param name="write">Writes the content.</param>
    /// <param name="publish">Moves the file from the temporary path, which it gets. It runs on one of the threads.</param>
    /// <param name="cancellationToken">Cancels the write, also while the file system hangs.</param>
    public static async Task WriteAsync(
        StoreThreads threads, string stem, Func<Stream, Task> write, Action<string> publish, CancellationToken cancellationToken)
    {
        var path = $"{stem}.{Path.GetRandomFileName()}{ObjectKeys.PartialExtension}";
        var file = await threads.RunAsync(() => PrivateFiles.CreateStandalone(path), Discard, cancellationToken)
            .ConfigureAwait(false);
        try
        {
            var output = new PartialFile(threads, file, cancellationToken);
            await write(output).ConfigureAwait(false);
            await Task.WhenAll(output._writing, output._syncing).ConfigureAwait(false);
            await threads.RunAsync(output.Sync, cancellationToken).ConfigureAwait(false);
            await threads.RunAsync(file.Dispose, cancellationToken).ConfigureAwait(false);
            await threads.RunAsync(() => publish(path), cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            // The deletion may hang or fail for the same reason. The first failure is the one to report.
            var timeout = TimeSpan.FromSeconds(cancellationToken.IsCancellationRequested ? 1 : 10);
            await threads.EnqueueAsync(() => Discard(file)).WaitAsync(timeout, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }

        void Discard(FileStream partial)
        {
            partial.Dispose();
            File.Delete(path);
        }
    }

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        // After a failed or abandoned write, the file's content is unknown, so everything else fails too.
        await _writing.ConfigureAwait(false);
        _writing = WriteCopyAsync(buffer, cancellationToken);
        await _writing.ConfigureAwait(false);
    }

    private async Task WriteCopyAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(abandoned, cancellationToken);

        // An abandoned write still uses the copy, so only a success returns it to the pool.
        var copy = ArrayPool<byte>.Shared.Rent(buffer.Length);
        buffer.CopyTo(copy);
        await threads.RunAsync(() => file.Write(copy, 0, buffer.Length), either.Token).ConfigureAwait(false);
        ArrayPool<byte>.Shared.Return(copy);
        _unsynced += buffer.Length;
        if (_unsynced >= BytesPerSync)
        {
            await _syncing.WaitAsync(either.Token).ConfigureAwait(false);
            _unsynced = 0;
            _syncing = threads.RunAsync(Sync, abandoned);
        }
    }

    private void Sync()
    {
        DurableFile.Sync(file.SafeFileHandle, file.Name);
        PageCache.Release(file.SafeFileHandle);
    }
}
