namespace Raft.Actors.Client;

/// <summary>Cuts the content of a restore into chunks, and sends those that the group does not have yet.</summary>
/// <param name="begun">The restore, and the bytes that an earlier attempt has uploaded.</param>
/// <param name="bytes">The length of the content.</param>
/// <param name="chunkBytes">The maximum size of a chunk.</param>
/// <param name="send">Sends a chunk, with retries.</param>
internal sealed class SnapshotUpload(
    RestoreBegun begun, long bytes, int chunkBytes, Func<RestoreBlock, Task<RestoreBlockAccepted>> send)
{
    private const int ChunksInFlight = 16;

    private readonly UploadWindow _window = new(ChunksInFlight);
    private byte[]? _chunk;
    private int _filled;
    private long _offset;

    public long RestoreId => begun.RestoreId;

    public bool IsComplete => _offset == bytes;

    /// <summary>Adds the next bytes. After the last ones, it waits until the group has the whole content.</summary>
    /// <exception cref="RaftRequestException">The group did not store a chunk.</exception>
    /// <exception cref="InvalidDataException">The content is longer than declared.</exception>
    public async ValueTask WriteAsync(ReadOnlyMemory<byte> content)
    {
        if (content.Length > bytes - _offset)
        {
            throw new InvalidDataException($"the state has more than the declared {bytes} bytes");
        }

        var skipped = (int)Math.Clamp(begun.Offset - _offset, 0, content.Length);
        _offset += skipped;
        content = content[skipped..];
        while (!content.IsEmpty)
        {
            // Allocate a new array for each chunk, because the request may be resent.
            _chunk ??= new byte[Math.Min(chunkBytes, bytes - _offset)];
            var count = Math.Min(content.Length, _chunk.Length - _filled);
            content[..count].CopyTo(_chunk.AsMemory(_filled));
            content = content[count..];
            _filled += count;
            _offset += count;
            if (_filled == _chunk.Length)
            {
                await SendChunkAsync().ConfigureAwait(false);
            }
        }
    }

    private async Task SendChunkAsync()
    {
        var block = new RestoreBlock(RestoreId, _offset - _filled, _chunk);
        var end = _offset;
        _chunk = null;
        _filled = 0;

        // The accepted offset may be beyond this chunk if another client is uploading the same snapshot.
        var isAccepted = await _window.SendAsync(async () => (await send(block).ConfigureAwait(false)).Offset >= end)
            .ConfigureAwait(false);
        if (!isAccepted || (IsComplete && !await _window.DrainAsync().ConfigureAwait(false)))
        {
            throw new RaftRequestException(
                new RestoreRefused($"the group did not store a chunk before byte {end}; try again", RaftOutcome.NotDone));
        }
    }
}
