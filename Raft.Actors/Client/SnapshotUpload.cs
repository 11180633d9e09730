namespace Raft.Actors.Client;

/// <summary>
/// Uploads a snapshot that replaces a group's state: begins the restore, sends the chunks, and completes it. The caller
/// provides the transport, retries and timeouts.
/// </summary>
internal static class SnapshotUpload
{
    /// <summary>The maximum size of a chunk, in bytes.</summary>
    public const int ChunkBytes = 64 * 1024;

    /// <summary>Sends the steps of a restore, and stops at the first unexpected response.</summary>
    /// <param name="content">
    /// The snapshot's content. Bytes that an earlier attempt has already uploaded are read and skipped.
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
        Stream content,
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

        for (var offset = 0L; offset < bytes;)
        {
            // Allocate a new array for each chunk, because the group's log keeps a reference to it.
            var chunk = new byte[Math.Min(ChunkBytes, (offset < begun.Offset ? begun.Offset : bytes) - offset)];
            await content.ReadExactlyAsync(chunk, cancellationToken).ConfigureAwait(false);
            var end = offset + chunk.Length;
            if (offset >= begun.Offset)
            {
                response = await send(new RestoreBlock(begun.RestoreId, offset, chunk)).ConfigureAwait(false);
                if (getReply(response) is not RestoreBlockAccepted accepted)
                {
                    return response;
                }

                // The accepted offset may be beyond this chunk if another client is uploading the same snapshot.
                if (accepted.Offset < end)
                {
                    throw new RaftRequestException(new RestoreRefused(
                        $"the group has the snapshot only up to byte {accepted.Offset}, not up to {end}", Outcome.NotDone));
                }
            }

            offset = end;
        }

        return await send(new CompleteRestore(begun.RestoreId)).ConfigureAwait(false);
    }
}
