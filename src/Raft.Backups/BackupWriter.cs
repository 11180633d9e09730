using Raft.Actors.Storage.Files;
using Raft.Actors.Storage.Snapshots;
using Raft.Backups.Stores;

namespace Raft.Backups;

/// <summary>Writes the records of a backup to a stream. See <see cref="BackupRecords"/>.</summary>
internal sealed class BackupWriter(Stream output, Action? requireRoom = null)
{
    private const int BufferBytes = 256 * 1024;

    // A store that hangs must not prevent a backup to a file.
    private static readonly StoreThreads FileThreads = new(2);

    private readonly BackupRecords _records = new();

    /// <summary>The number of bytes that have been passed to the stream.</summary>
    public long Bytes { get; private set; }

    /// <summary>Writes an encoded backup to a new file, which gets its name only when it is complete and durable.</summary>
    /// <param name="path">The file's path.</param>
    /// <param name="codec">Encodes the backup.</param>
    /// <param name="write">Writes the records.</param>
    /// <param name="requireRoom">Runs before each write, and throws if the disk must not get fuller.</param>
    /// <exception cref="IOException">The file exists, or cannot be written.</exception>
    public static async Task<T> WriteFileAsync<T>(
        string path, ObjectCodec codec, Func<BackupWriter, Task<T>> write, Action? requireRoom = null)
    {
        if (await FileThreads.RunAsync(() => File.Exists(path), discard: null, CancellationToken.None).ConfigureAwait(false))
        {
            throw new IOException("the file already exists, and a backup never overwrites one; choose another name");
        }

        T result = default!;
        await PartialFile.WriteAsync(FileThreads, path, EncodeAsync, Publish, CancellationToken.None).ConfigureAwait(false);
        return result;

        void Publish(string partial)
        {
            LocalFileSystem.Instance.Move(partial, path, overwrite: false);
            DurableDirectory.SyncIfSupported(Path.GetDirectoryName(Path.GetFullPath(path))!);
        }

        Task EncodeAsync(Stream file) => codec.EncodeAsync(
            file,
            async content => result = await write(new BackupWriter(content, requireRoom)).ConfigureAwait(false),
            CancellationToken.None);
    }

    /// <summary>Appends a record. Only blocks and the beginnings of parts may remain in the buffer afterwards.</summary>
    public async ValueTask WriteAsync(RecordKind kind, ReadOnlyMemory<byte> payload, CancellationToken cancellationToken)
    {
        _records.Append(kind, payload.Span);
        if (kind is RecordKind.Block or RecordKind.Part && _records.BufferedBytes < BufferBytes)
        {
            return;
        }

        requireRoom?.Invoke();
        var bytes = _records.Take();
        await output.WriteAsync(bytes, cancellationToken).ConfigureAwait(false);
        await output.FlushAsync(cancellationToken).ConfigureAwait(false);
        Bytes += bytes.Length;
    }
}
