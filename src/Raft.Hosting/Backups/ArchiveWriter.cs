using Raft.Actors.Storage.Files;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Backups;

/// <summary>Writes the records of an archive to a stream. See <see cref="ArchiveRecords"/>.</summary>
internal sealed class ArchiveWriter(Stream output)
{
    private const int BufferBytes = 256 * 1024;

    // One fsync of a whole archive would stall the journals on the same disk for seconds.
    private const long BytesPerSync = 8 * 1024 * 1024;

    private readonly ArchiveRecords _records = new();
    private long _synced;
    private Task _syncing = Task.CompletedTask;

    /// <summary>The number of bytes that have been passed to the stream.</summary>
    public long Bytes { get; private set; }

    private Action? Sync { get; init; }

    /// <summary>Writes an archive to a new file, which gets its name only when it is complete and durable.</summary>
    /// <exception cref="IOException">The file exists, or cannot be written.</exception>
    public static async Task<T> WriteFileAsync<T>(string path, Func<ArchiveWriter, Task<T>> write)
    {
        if (File.Exists(path))
        {
            throw new IOException("the file already exists, and a backup never overwrites one; choose another name");
        }

        var partial = PartialPathOf(path, Path.GetRandomFileName());
        var file = PrivateFiles.CreateStandalone(partial);
        try
        {
            T result;
            await using (file.ConfigureAwait(false))
            {
                var writer = new ArchiveWriter(file) { Sync = SyncFile };
                result = await write(writer).ConfigureAwait(false);
                await writer._syncing.ConfigureAwait(false);
                writer.Sync();
            }

            File.Move(partial, path, overwrite: false);
            DurableDirectory.Sync(Path.GetDirectoryName(Path.GetFullPath(path))!);
            return result;
        }
        finally
        {
            File.Delete(partial);
        }

        void SyncFile()
        {
            DurableFile.Sync(file.SafeFileHandle, partial);
            PageCache.Release(file.SafeFileHandle);
        }
    }

    /// <summary>Returns the name that a file has while it is being written.</summary>
    public static string PartialPathOf(string path, string uniqueName) => $"{path}.{uniqueName}.partial";

    /// <summary>Appends a record. Only blocks and the beginnings of parts may remain in the buffer afterwards.</summary>
    public async ValueTask WriteAsync(RecordKind kind, ReadOnlyMemory<byte> payload, CancellationToken cancellationToken)
    {
        _records.Append(kind, payload.Span);
        if (kind is RecordKind.Block or RecordKind.Part && _records.BufferedBytes < BufferBytes)
        {
            return;
        }

        var bytes = _records.Take();
        await output.WriteAsync(bytes, cancellationToken).ConfigureAwait(false);
        await output.FlushAsync(cancellationToken).ConfigureAwait(false);
        Bytes += bytes.Length;
        if (Sync is not null && Bytes - _synced >= BytesPerSync)
        {
            await _syncing.ConfigureAwait(false);
            _synced = Bytes;
            _syncing = Task.Run(Sync, CancellationToken.None);
        }
    }
}
