using Raft.Actors.Storage.Files;

namespace Raft.Backups.Stores;

/// <summary>Writes a private file under a temporary name, and syncs it as it grows.</summary>
internal sealed class PartialFile : SequentialStream
{
    // One fsync of a whole backup would stall the journals on the same disk for seconds.
    private const long BytesPerSync = 8 * 1024 * 1024;

    private readonly FileStream _file;
    private long _unsynced;
    private Task _syncing = Task.CompletedTask;

    private PartialFile(FileStream file) => _file = file;

    public override bool CanWrite => true;

    /// <summary>Writes a file and lets the caller rename it once it is durable. It is deleted if anything fails.</summary>
    /// <param name="stem">The beginning of the temporary path.</param>
    /// <param name="write">Writes the content.</param>
    /// <param name="publish">Moves the file from the temporary path, which it gets.</param>
    public static async Task WriteAsync(string stem, Func<Stream, Task> write, Action<string> publish)
    {
        var path = $"{stem}.{Path.GetRandomFileName()}{ObjectKeys.PartialExtension}";
        var file = PrivateFiles.CreateStandalone(path);
        try
        {
            await using (file.ConfigureAwait(false))
            {
                var output = new PartialFile(file);
                await write(output).ConfigureAwait(false);
                await output._syncing.ConfigureAwait(false);
                output.Sync();
            }

            publish(path);
        }
        catch
        {
            File.Delete(path);
            throw;
        }
    }

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        await _file.WriteAsync(buffer, cancellationToken).ConfigureAwait(false);
        _unsynced += buffer.Length;
        if (_unsynced >= BytesPerSync)
        {
            await _syncing.ConfigureAwait(false);
            _unsynced = 0;
            _syncing = Task.Run(Sync, CancellationToken.None);
        }
    }

    private void Sync()
    {
        DurableFile.Sync(_file.SafeFileHandle, _file.Name);
        PageCache.Release(_file.SafeFileHandle);
    }
}
