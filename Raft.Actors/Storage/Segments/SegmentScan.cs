namespace Raft.Actors.Storage.Segments;

/// <summary>The result of scanning a segment from its start up to the first invalid record.</summary>
/// <param name="LastSequenceNr">
/// The sequence number of the last event. If there is none, one less than the segment's first sequence number.
/// </param>
/// <param name="DeletedTo">The sequence number up to which events are deleted.</param>
/// <param name="End">The offset after the last valid record.</param>
/// <param name="Index">A sparse, ordered index of event offsets, which lets a reader seek.</param>
/// <param name="Tail">The classification of the bytes after the last valid record.</param>
internal sealed record SegmentScan(long LastSequenceNr, long DeletedTo, long End, List<SegmentIndexEntry> Index, SegmentTail Tail)
{
    /// <summary>The approximate distance between entries of the sparse index, in bytes.</summary>
    public const int IndexIntervalBytes = 64 * 1024;

    /// <summary>The offset of the last write that has a valid record; 0 if the header was the last write.</summary>
    public long LastWriteStart { get; init; }

    /// <summary>How far written sectors reach beyond the last valid record, in bytes.</summary>
    public int Remains { get; init; }

    public static SegmentScan Empty(SegmentHeader header) =>
        new(header.FirstSequenceNr - 1, header.DeletedTo, header.RecordsStart, [], SegmentTail.Free);

    /// <summary>Scans a whole segment.</summary>
    /// <param name="bytes">The file's content, with its records unmasked.</param>
    /// <param name="header">The segment's header.</param>
    /// <param name="from">The offset of the first record.</param>
    public static SegmentScan Of(ReadOnlySpan<byte> bytes, SegmentHeader header, int from)
    {
        var last = header.FirstSequenceNr - 1;
        var deletedTo = header.DeletedTo;
        var position = from;
        var lastWriteStart = 0;
        var isUnfinished = false;
        var index = new List<SegmentIndexEntry>();
        while (TryReadIntact(bytes[position..], header.Ordinal, out var record)
            && (record.Kind == SegmentRecordKind.Deletion || record.SequenceNr == last + 1))
        {
            if (record.Kind == SegmentRecordKind.Deletion)
            {
                deletedTo = Math.Max(deletedTo, record.SequenceNr);
            }
            else
            {
                last = record.SequenceNr;
                SegmentIndexEntry.Add(index, last, position);
            }

            lastWriteStart = record.PositionInBatch == 0 ? position : lastWriteStart;
            isUnfinished = record.Flags == RecordFlags.AtomicPart;
            position += record.TotalLength;
        }

        var torn = new TornWrite(bytes, header, position);
        var remains = torn.MeasureRemains();
        var tail = IsFollowedByLaterWrite(bytes[position..], remains, last, header.Ordinal) ? SegmentTail.FollowedByLaterWrite
            : !isUnfinished && torn.IsPossible(last, remains) ? SegmentTail.Free
            : SegmentTail.Damaged;
        return new SegmentScan(last, deletedTo, position, index, tail) { LastWriteStart = lastWriteStart, Remains = remains };
    }

    /// <summary>Finds the first intact event from an offset on; null if there is none.</summary>
    public static SegmentIndexEntry? FindEvent(ReadOnlySpan<byte> bytes, int from, long ordinal)
    {
        for (var position = from; position + RecordHeader.Size <= bytes.Length; position++)
        {
            // Test the kind and its padding first, because a checksum at every offset would take quadratic time.
            if (bytes.Slice(position + 8, 4) is [(byte)SegmentRecordKind.Event, <= (byte)RecordFlags.AtomicPart, 0, 0]
                && TryReadIntact(bytes[position..], ordinal, out var record))
            {
                return new SegmentIndexEntry(record.SequenceNr, position);
            }
        }

        return null;
    }

    /// <summary>
    /// Returns whether an intact event of a later write follows the last valid record. Each write is synced before the next,
    /// so a crash can tear only the last one. Within that write, records may have reached the disk out of order.
    /// </summary>
    private static bool IsFollowedByLaterWrite(ReadOnlySpan<byte> bytes, int remains, long last, long ordinal)
    {
        // Every event is at least as long as its header, so a higher sequence number is just a byte pattern inside a body.
        var maxSequenceNr = last + 1 + (bytes.Length / RecordHeader.Size);
        for (var position = 1; position < remains && position + RecordHeader.Size <= bytes.Length; position++)
        {
            if (bytes[position + 8] == (byte)SegmentRecordKind.Event
                && RecordHeader.TryRead(bytes[position..], out var record)
                && IsOfLaterWrite(record, last)
                && record.SequenceNr <= maxSequenceNr
                && TryReadIntact(bytes[position..], ordinal, out _))
            {
                return true;
            }
        }

        return false;
    }

    // A torn write would begin with the next event. If that event comes later, the invalid record before it was a deletion.
    private static bool IsOfLaterWrite(RecordHeader record, long last) =>
        record.SequenceNr - record.PositionInBatch > last + 1 || (record.SequenceNr == last + 1 && record.PositionInBatch == 0);

    private static bool TryReadIntact(ReadOnlySpan<byte> bytes, long ordinal, out RecordHeader header) =>
        RecordHeader.TryRead(bytes, out header)
        && header.Length <= bytes.Length - RecordHeader.Size
        && RecordHeader.IsIntact(bytes[..header.TotalLength], ordinal);
}

/// <summary>Classifies the bytes after a segment's last valid record.</summary>
internal enum SegmentTail : byte
{
    /// <summary>Unused space, or the remains of a torn write that was never acknowledged.</summary>
    Free = 0,

    /// <summary>A corrupt record that a crash cannot explain, and that may have been acknowledged.</summary>
    Damaged = 1,

    /// <summary>A corrupt record that is followed by a later write, which proves that the record had been durable.</summary>
    FollowedByLaterWrite = 2,
}

/// <summary>An entry of a segment's sparse index: an event's sequence number and file offset.</summary>
internal readonly record struct SegmentIndexEntry(long SequenceNr, long Offset)
{
    /// <summary>
    /// Adds an index entry, unless the previous entry is closer than <see cref="SegmentScan.IndexIntervalBytes"/> bytes.
    /// </summary>
    public static void Add(List<SegmentIndexEntry> index, long sequenceNr, long offset)
    {
        if (index.Count == 0 || offset - index[^1].Offset >= SegmentScan.IndexIntervalBytes)
        {
            index.Add(new SegmentIndexEntry(sequenceNr, offset));
        }
    }
}
