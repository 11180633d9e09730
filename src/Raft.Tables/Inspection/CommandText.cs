using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Storage.Snapshots;
using Raft.Tables.Rows;

namespace Raft.Tables.Inspection;

/// <summary>Describes the commands in a range of a log in full. It must see all entries, in order.</summary>
internal sealed class CommandText(long firstIndex, long lastIndex)
{
    private readonly RowText _rows = new();
    private RowSnapshot.Reader? _reader;

    /// <summary>Learns the tables' key types from a snapshot, because the entries that declared them may be compacted.</summary>
    public void ReadCatalog(StoredSnapshot snapshot, Func<long, ReadOnlyMemory<byte>> readChunk)
    {
        foreach (var block in ReadBlocks(snapshot, readChunk))
        {
            ObserveBlock(block);
        }
    }

    /// <summary>Learns the key types in the next block of a state machine's snapshot.</summary>
    public void ObserveBlock(ReadOnlyMemory<byte> block)
    {
        if (_reader is not { HasEnded: false })
        {
            _reader = RowSnapshot.IsFirstBlock(block.Span) ? new(row => _rows.Observe(row.ToWrite()), install: null) : null;
        }

        _reader?.Add(block);
    }

    public string? Describe(LogEntry entry)
    {
        // An earlier transaction may declare a table's key type.
        var text = entry.Kind switch
        {
            _ when entry.Index > lastIndex => null,
            EntryKind.Command => PayloadText.Of(entry.Data),
            EntryKind.Transaction => TransactionText.Of(entry.Data, _rows),
            _ => null,
        };
        return entry.Index >= firstIndex ? text : null;
    }

    private static IEnumerable<ReadOnlyMemory<byte>> ReadBlocks(
        StoredSnapshot snapshot, Func<long, ReadOnlyMemory<byte>> readChunk)
    {
        var frames = new FrameReader();
        for (var chunk = 1; chunk <= snapshot.Chunks; chunk++)
        {
            var bytes = readChunk(SnapshotKeys.SequenceNr(snapshot.Number, chunk));
            while (frames.TryRead(ref bytes, out var block))
            {
                if (frames.Section == SnapshotSection.StateMachine)
                {
                    yield return block;
                }
            }
        }
    }
}
