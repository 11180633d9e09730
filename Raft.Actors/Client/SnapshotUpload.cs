using System.Runtime.CompilerServices;

namespace Raft.Actors.Client;

/// <summary>
/// Uploads a snapshot that replaces a group's state: begins the restore, sends the chunks, and completes it. The caller
/// provides the transport, retries and timeouts.
/// </summary>
internal static class SnapshotUpload
{
    /// <summary>The maximum size of a chunk, in bytes.</summary>
    public const int ChunkBytes = 64 * 1024;

    private const int ChunksInFlight = 16;

    /// <summary>Sends the steps of a restore, and stops at the first unexpected response.</summary>
    /// <param name="readExactly">
    /// Fills a buffer with the next bytes of the content. Bytes that an earlier attempt has uploaded are read and skipped.
    /// </param>
    /// <param name="bytes">The length of the content, in bytes.</param>
    /// <param name="checksum">The CRC-32C of the content.</param>
    /// <param name="send">Sends one step to the group and returns the response.</param>
    /// <param name="getReply">Extracts the group's reply from a response; returns null if there is none.</param>
    /// <param name="cancellationToken">Cancels reading the content.</param>
    /// <returns>The response to <see cref="CompleteRestore"/>, or to the step that failed.</returns>
    /// <exception cref="EndOfStreamException">
    /// The content is shorter than the given length. The state is unchanged.
    /// </exception>
    /// <exception cref="RaftRequestException">
    /// The group stored fewer bytes than were sent. The state is unchanged.
    /// </exception>
    public static async Task<TResponse> SendAsync<TResponse>(
        Func<Memory<byte>, CancellationToken, ValueTask> readExactly,
        long bytes,
        uint checksum,
        Func<RestoreRequest, Task<TResponse>> send,
        Func<TResponse, IRaftReply?> getReply,
        CancellationToken cancellationToken = default)
    {
        var response = await send(new BeginRestore(bytes, checksum)).ConfigureAwait(false);
        if (getReply(response) is not RestoreBegun begun)
        {
            return response;
        }

        var (window, isAccepted) = (new UploadWindow(ChunksInFlight), true);
        StrongBox<TResponse>? failure = null;
        var shortfall = string.Empty;
        for (var offset = 0L; offset < bytes && isAccepted;)
        {
            // Allocate a new array for each chunk, because the group's log keeps a reference to it.
            var chunk = new byte[Math.Min(ChunkBytes, (offset < begun.Offset ? begun.Offset : bytes) - offset)];
            await readExactly(chunk, cancellationToken).ConfigureAwait(false);
            var block = new RestoreBlock(begun.RestoreId, offset, chunk);
            isAccepted = offset < begun.Offset || await window.SendAsync(() => SendBlockAsync(block)).ConfigureAwait(false);
            offset += chunk.Length;
        }

        return isAccepted && await window.DrainAsync().ConfigureAwait(false)
            ? await send(new CompleteRestore(begun.RestoreId)).ConfigureAwait(false)
            : failure is not null
                ? failure.Value!
                : throw new RaftRequestException(new RestoreRefused(shortfall, Outcome.NotDone));

        async Task<bool> SendBlockAsync(RestoreBlock block)
        {
            if (failure is not null)
            {
                return false;
            }

            var blockResponse = await send(block).ConfigureAwait(false);
            if (getReply(blockResponse) is RestoreBlockAccepted accepted)
            {
                // The accepted offset may be beyond this chunk if another client is uploading the same snapshot.
                var end = block.Offset + block.Bytes.Length;
                if (accepted.Offset < end)
                {
                    shortfall = $"the group has the snapshot only up to byte {accepted.Offset}, not up to {end}";
                }

                return accepted.Offset >= end;
            }

            failure = new(blockResponse);
            return false;
        }
    }
}
