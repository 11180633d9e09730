using Raft.Actors.Storage.Restore;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Backups.Archiving;

/// <summary>The metadata of a base, which precedes its blocks.</summary>
/// <param name="Key">The key under which it was written.</param>
/// <param name="StateMachine">The name of the state machine.</param>
internal sealed record BaseHeader(string Key, string StateMachine)
{
    /// <summary>Whether the blocks have reached the state machine's own, which are all that a backup has.</summary>
    internal bool IsInState { get; init; }
}

/// <summary>
/// The format of a base, which is an ordinary backup of one group. Its manifest lists only the second part. The first part has
/// the rest of the <see cref="Actors.StateMachine.Exporting.ReplicaImage"/>, which only a replay needs.
/// </summary>
internal static class BaseFormat
{
    public const int StatePart = 2;

    // The empty blocks in an image before the state machine's.
    private const int Separators = 2;

    /// <summary>Writes a base.</summary>
    /// <param name="output">The stream.</param>
    /// <param name="id">The backup's ID.</param>
    /// <param name="header">The header.</param>
    /// <param name="image">The blocks of the replica's image, positioned at the first.</param>
    /// <param name="readLastOffset">See <see cref="GroupBackup.ReadLastOffset"/>.</param>
    /// <param name="describeAsync">Returns the group for the manifest. If it throws, the base stays incomplete.</param>
    /// <param name="cancellationToken">Cancels the write.</param>
    public static async Task WriteAsync(
        Stream output, Guid id, BaseHeader header, IAsyncEnumerator<ReadOnlyMemory<byte>> image,
        Func<ReadOnlyMemory<byte>, long>? readLastOffset, Func<BlockDigest, long?, Task<BackupGroup>> describeAsync,
        CancellationToken cancellationToken)
    {
        var records = new BackupWriter(output);
        await records.WriteAsync(RecordKind.Header, BackupFormat.Write(id), cancellationToken).ConfigureAwait(false);
        await records.WriteAsync(RecordKind.Part, BackupFormat.Write(header), cancellationToken).ConfigureAwait(false);
        var separators = 0;
        var state = default(BlockDigest);
        long? lastOffset = null;
        do
        {
            await records.WriteAsync(RecordKind.Block, image.Current, cancellationToken).ConfigureAwait(false);
            if (separators == Separators)
            {
                state = state.Add(image.Current.Span);
                lastOffset ??= readLastOffset?.Invoke(image.Current);
            }
            else if (image.Current.IsEmpty && ++separators == Separators)
            {
                await records.WriteAsync(RecordKind.Part, default, cancellationToken).ConfigureAwait(false);
            }
        }
        while (await image.MoveNextAsync().ConfigureAwait(false));

        var group = await describeAsync(state, lastOffset).ConfigureAwait(false);
        var time = group.Part.Time!.Value;
        var manifest = new BackupManifest(id, time, time, [group]);
        await records.WriteAsync(RecordKind.Manifest, BackupFormat.Write(manifest), cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Reads and verifies a whole base, and returns the group in its manifest.</summary>
    /// <remarks>The callback receives each block of the image, which is valid until it returns. It may be null.</remarks>
    public static async Task<BackupGroup> ReadAsync(
        Stream input, string key, Func<BaseHeader, ReadOnlyMemory<byte>, Task>? onBlock, CancellationToken cancellationToken)
    {
        var records = new BackupReader(input);
        var header = await ReadHeaderAsync(records, key, cancellationToken).ConfigureAwait(false);
        while (await records.ReadAsync(cancellationToken).ConfigureAwait(false) != RecordKind.Manifest)
        {
            if (records.Kind == RecordKind.Part)
            {
                header = header with { IsInState = true };
            }
            else if (onBlock is not null)
            {
                await onBlock(header, records.Payload).ConfigureAwait(false);
            }
        }

        return (await records.VerifyAsync(cancellationToken).ConfigureAwait(false)).Groups[0];
    }

    public static async Task<BaseHeader> ReadHeaderAsync(BackupReader records, string key, CancellationToken cancellationToken)
    {
        await records.ReadAsync(cancellationToken).ConfigureAwait(false);
        if (await records.ReadAsync(cancellationToken).ConfigureAwait(false) != RecordKind.Part || records.Payload.IsEmpty)
        {
            throw new InvalidDataException("it is a backup, and no base of a log archive");
        }

        var header = BackupFormat.Read<BaseHeader>(records.Payload);
        SegmentFormat.RequireKey(header.Key, key);
        return header;
    }
}
