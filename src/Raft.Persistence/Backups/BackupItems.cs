using Raft.Actors.Protocol.Serialization;
using Raft.Persistence.Messages;
using Raft.Persistence.Store;
using Raft.Persistence.Transfer;

namespace Raft.Persistence.Backups;

/// <summary>
/// A backup of the entities: the encoded commands that restore them. A command continues in the next block if its block has the
/// maximum size.
/// </summary>
internal sealed class BackupItems(EventView view) : ICanonicalSnapshot
{
    public const int CommandBytes = 256 * 1024;

    private const int HeadsPerSearch = 4096;

    private readonly OutgoingEvents _state = new(view, default);

    public string Format => _state.Format;

    /// <summary>Returns the commands that restore the rows, without a backup ID. They depend only on the rows.</summary>
    public static IEnumerable<RestoreItems> CommandsOf(IEventRows rows, int maxBytes)
    {
        var none = new RestoreItems(Guid.Empty, 0, [], [], [], -1);
        var events = rows.Events(null, 0).Select(static found => found.Row).OfType<EventRow>()
            .Select(row => new StoredEvent(row.Position, rows.NameOf(row.Entity), row.Writer, row.Data));

        // Restoring an entity's events also restores its highest sequence number, unless an import left that number above the
        // last event's. Such entities need an extra item. Empty commands show the reader that a long search is progressing.
        var raised = rows.Heads(0).Chunk(HeadsPerSearch).SelectMany(heads => Entities(
            heads.Where(head => head.Highest > head.DeletedTo && rows.Stretch(head, head.Highest - 1) is []),
            static head => head.Highest).DefaultIfEmpty(none));
        var parts = from head in rows.Heads(0)
                    where head.Revision > 0
                    from snapshot in rows.Snapshots(head.Id, 0, long.MaxValue)
                    from part in Enumerable.Range(0, snapshot.Header.Parts)
                    select new SaveSnapshotPart(head.Name, Guid.Empty, 0, snapshot.Header, part, rows.Part(snapshot.Stamp, part));
        var commands = Entities(rows.Heads(0), static head => head.DeletedTo)
            .Concat(events.InBatches(maxBytes, static stored => stored.Size).Select(batch => none with { Events = batch }))
            .Concat(raised)
            .Concat(parts.InBatches(maxBytes, SizeOf).Select(batch => none with { Parts = batch }))
            .Append(none with { EndPosition = rows.Totals.LastPosition, Gaps = rows.Totals.Gaps });
        var after = 0L;
        foreach (var command in commands)
        {
            yield return command with { After = after };
            after += command.Count;
        }

        IEnumerable<RestoreItems> Entities(IEnumerable<EntityHead> heads, Func<EntityHead, long> highest) => heads
            .Select(head => new RestoredEntity(head.Name, head.DeletedTo, highest(head)))
            .InBatches(maxBytes, static entity => 128 + EntityLimits.SizeOf(entity.Entity))
            .Select(batch => none with { Entities = batch });
    }

    /// <summary>Decodes the commands in a backup's blocks. Each is independent of the blocks' buffers.</summary>
    public static async IAsyncEnumerable<RestoreItems> ReadAsync(IAsyncEnumerable<ReadOnlyMemory<byte>> blocks)
    {
        byte[] command = [];
        await foreach (var block in blocks.ConfigureAwait(false))
        {
            command = [.. command, .. block.Span];
            if (block.Length < IStateMachineSnapshot.MaxBlockBytes)
            {
                yield return Decode(command);
                command = [];
            }
        }
    }

    public IEnumerable<ReadOnlyMemory<byte>> Blocks()
    {
        const int MaxBytes = IStateMachineSnapshot.MaxBlockBytes;
        if (view.Rows.Totals.IsRestoring)
        {
            throw new InvalidOperationException("a restore of the entities is unfinished; run it again");
        }

        foreach (var command in CommandsOf(view.Rows, CommandBytes))
        {
            ReadOnlyMemory<byte> bytes = EntityCodec.Encode(command);
            for (; bytes.Length >= MaxBytes; bytes = bytes[MaxBytes..])
            {
                yield return bytes[..MaxBytes];
            }

            yield return bytes;
        }
    }

    // The replicas compare their stored hashes. The exporting replica also verifies each page that it reads.
    public IEnumerable<ReadOnlyMemory<byte>> CanonicalBlocks() => _state.CanonicalBlocks();

    public void Dispose() => _state.Dispose();

    private static RestoreItems Decode(byte[] command)
    {
        try
        {
            return EntityCodec.DecodeCommand(command) as RestoreItems
                ?? throw new MalformedMessageException("it is another command");
        }
        catch (MalformedMessageException malformed)
        {
            throw new InvalidDataException($"a block of the entities is unreadable: {malformed.Message}", malformed);
        }
    }

    private static int SizeOf(SaveSnapshotPart part) =>
        128 + EntityLimits.SizeOf(part.Entity) + EntityLimits.SizeOf(part.Header.Manifest) + part.Bytes.Length;
}
