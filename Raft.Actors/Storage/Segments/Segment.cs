using System.Buffers;
using System.Runtime.InteropServices;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage.Segments;

/// <summary>One file of a <see cref="SegmentedLog"/>.</summary>
internal sealed class Segment : IDisposable
{
    /// <summary>The search pattern for segment files.</summary>
    public const string Pattern = "journal-*.seg";

    // Preallocate in steps: if every write extended the file, each fsync would also flush the new length, which about doubles
    // its cost.
    private const int GrowBy = 256 * 1024;

    private static readonly byte[] Zeros = new byte[GrowBy];

    // The length of a filler's body. Its first byte has three bits, so a filler's own start is never ambiguous.
    private const int FillerBytes = 7;

    private readonly IFile _file;
    private readonly List<SegmentIndexEntry> _index;
    private readonly long _lastWriteStart;
    private UnwrittenSectors _unwritten = new([]);
    private long _allocatedTo;

    private Segment(string path, IFile file, SegmentHeader header, SegmentScan scan)
    {
        Path = path;
        _file = file;
        Header = header;
        _index = scan.Index;
        LastSequenceNr = scan.LastSequenceNr;
        DeletedTo = scan.DeletedTo;
        End = scan.End;
        Remains = scan.Remains;
        _lastWriteStart = scan.LastWriteStart;
        _allocatedTo = file.Length;
    }

    public string Path { get; }

    /// <summary>The segment's position in the sequence of segment files.</summary>
    public long Ordinal => Header.Ordinal;

    public SegmentHeader Header { get; }

    /// <summary>Whether the beginning of the file is ignored; see <see cref="OpenIntactEnd"/>.</summary>
    public bool StartsAfterDamage { get; private set; }

    /// <summary>
    /// The sequence number of the last event. If the segment is empty, one less than its first sequence number.
    /// </summary>
    public long LastSequenceNr { get; private set; }

    /// <summary>The sequence number up to which this segment records events as deleted.</summary>
    public long DeletedTo { get; private set; }

    /// <summary>The offset after the last record.</summary>
    public long End { get; private set; }

    /// <summary>The size of what followed the last record when the segment was opened, in bytes.</summary>
    public int Remains { get; }

    /// <summary>Durably creates a new segment file.</summary>
    /// <exception cref="IOException">
    /// The file could not be created, or a file with that name exists and may contain data.
    /// </exception>
    public static Segment Create(IFileSystem fileSystem, string directory, SegmentHeader header)
    {
        var path = System.IO.Path.Combine(directory, NameOf(header.Ordinal));
        if (fileSystem.FileExists(path) && HasNoRecords(fileSystem, path, header.PersistenceId))
        {
            // Remove the file left by an earlier failed attempt to create this segment. If a sync failed, its header is valid.
            fileSystem.Delete(path);
        }

        // Reopen the new file, so that it can be deleted while it is open.
        fileSystem.Create(path).Dispose();
        var file = fileSystem.Open(path, FileAccess.ReadWrite, FileShare.Read | FileShare.Delete);
        try
        {
            file.Write(header.Encode(), 0);
            file.Sync();
            fileSystem.SyncDirectory(directory);
            return new Segment(path, file, header, SegmentScan.Empty(header));
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>Durably creates a segment from a spare file. After a failure, the segment's file may exist.</summary>
    /// <remarks>The file gets its header before its name, so a crash leaves either a spare file or an empty segment.</remarks>
    public static Segment Reuse(IFileSystem fileSystem, string spare, string path, SegmentHeader header)
    {
        UnwrittenSectors unwritten;
        using (var file = fileSystem.Open(spare, FileAccess.ReadWrite, FileShare.Read | FileShare.Delete))
        {
            // Windows cannot sync a directory, so this is what makes the spare name durable there.
            if (OperatingSystem.IsWindows())
            {
                file.Sync();
            }

            (header, unwritten) = ReusedFile.Format(file, header);
        }

        fileSystem.Move(spare, path);
        fileSystem.SyncDirectory(System.IO.Path.GetDirectoryName(path)!);
        var segment = OpenScanned(fileSystem, path, header, SegmentScan.Empty(header), isReadOnly: false);
        segment._unwritten = unwritten;
        return segment;
    }

    /// <summary>Opens a segment and verifies all its records, without modifying the file.</summary>
    /// <param name="fileSystem">The file system.</param>
    /// <param name="path">The file's path.</param>
    /// <param name="isLast">Whether this is the newest segment, whose last write may have been torn by a crash.</param>
    /// <param name="isReadOnly">Whether to open the file only for reading.</param>
    /// <param name="buffer">Holds the file while it is scanned.</param>
    /// <exception cref="InvalidDataException">The segment is damaged.</exception>
    public static Segment Open(
        IFileSystem fileSystem, string path, bool isLast, bool isReadOnly, ArrayBufferWriter<byte> buffer)
    {
        var bytes = ReadWhole(fileSystem, path, buffer);
        if (Unmask(bytes) is not { } header)
        {
            throw JournalDamage.Error($"{path} has no valid segment header: it is damaged, or not a journal segment");
        }

        var scan = SegmentScan.Of(bytes, header, header.RecordsStart);
        if (scan.Tail == SegmentTail.FollowedByLaterWrite || (isLast && scan.Tail == SegmentTail.Damaged))
        {
            var detail = scan.Tail == SegmentTail.FollowedByLaterWrite
                ? "contains later events"
                : "the damage is not a torn write";
            throw JournalDamage.Error(
                $"{path} is damaged at byte {scan.End}, after event {scan.LastSequenceNr}, and {detail}");
        }

        return OpenScanned(fileSystem, path, header, scan, isReadOnly);
    }

    /// <summary>
    /// Opens the records after a segment's last damage, as a segment that starts with them. Returns null if no record is intact,
    /// or if the newest segment ends with damage.
    /// </summary>
    public static Segment? OpenIntactEnd(
        IFileSystem fileSystem, string path, long ordinal, string persistenceId, bool isLast, bool isReadOnly)
    {
        var bytes = ReadWhole(fileSystem, path, new());
        var stored = SegmentHeader.TryDecode(bytes)?.Ordinal == ordinal ? Unmask(bytes) : null;
        var header = stored ?? new SegmentHeader(persistenceId, ordinal, 0, 0);
        if (stored is null && SegmentScan.FindEvent(bytes, 0, ordinal) is null)
        {
            // Only the header says whether the file is reused, so its records may be masked.
            header = header with { OldSectors = 0 };
            header.ToggleMask(bytes, 0);
        }

        var scan = stored is null ? null : SegmentScan.Of(bytes, header, header.RecordsStart);
        while (scan?.Tail != SegmentTail.Free && SegmentScan.FindEvent(bytes, (int)(scan?.End ?? 0) + 1, ordinal) is { } next)
        {
            header = header with { FirstSequenceNr = next.SequenceNr, DeletedTo = scan?.DeletedTo ?? 0 };
            scan = SegmentScan.Of(bytes, header, (int)next.Offset);
        }

        if (scan is null || header.PersistenceId != persistenceId || (isLast && scan.Tail != SegmentTail.Free))
        {
            return null;
        }

        var segment = OpenScanned(fileSystem, path, header, scan, isReadOnly);
        segment.StartsAfterDamage = !ReferenceEquals(header, stored);
        return segment;
    }

    /// <summary>Decodes a file's header, and unmasks its records. Returns null without a whole header and table.</summary>
    public static SegmentHeader? Unmask(Span<byte> file)
    {
        if (SegmentHeader.TryDecode(file) is not { } header || header.RecordsStart > file.Length)
        {
            return null;
        }

        header.ToggleMask(file[header.RecordsStart..], header.RecordsStart);
        return header;
    }

    private static Segment OpenScanned(
        IFileSystem fileSystem, string path, SegmentHeader header, SegmentScan scan, bool isReadOnly)
    {
        var file = fileSystem.Open(path, isReadOnly ? FileAccess.Read : FileAccess.ReadWrite, FileShare.Read | FileShare.Delete);
        try
        {
            return new Segment(path, file, header, scan);
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Returns whether a crash interrupted the file's creation. The header is synced before the first event is written, so a
    /// file longer than a header may contain acknowledged events, regardless of its content.
    /// </summary>
    public static bool IsUnfinished(IFileSystem fileSystem, string path, string persistenceId) =>
        HasNoRecords(fileSystem, path, persistenceId) && SegmentHeader.TryDecode(fileSystem.ReadAllBytes(path)) is null;

    private static bool HasNoRecords(IFileSystem fileSystem, string path, string persistenceId) =>
        fileSystem.GetLinkTarget(path) is null && fileSystem.GetSize(path) <= SegmentHeader.LengthFor(persistenceId);

    public static string NameOf(long ordinal) => $"journal-{ordinal:D20}.seg";

    /// <summary>Appends records and syncs the file. The records are durable when the method returns.</summary>
    /// <param name="records">The encoded records, which are overwritten.</param>
    /// <param name="offsets">The offset of each event within <paramref name="records"/>.</param>
    /// <param name="lastSequenceNr">The sequence number of the last event after this write.</param>
    /// <param name="deletedTo">The sequence number up to which events are deleted after this write.</param>
    public void Append(
        ArrayBufferWriter<byte> records, ReadOnlySpan<SegmentIndexEntry> offsets, long lastSequenceNr, long deletedTo)
    {
        var length = records.WrittenCount;
        records.GetSpan(TornWrite.SectorBytes);
        records.Advance(TornWrite.SectorBytes);
        Write(MemoryMarshal.AsMemory(records.WrittenMemory).Span, length);
        foreach (var (sequenceNr, offset) in offsets)
        {
            SegmentIndexEntry.Add(_index, sequenceNr, End + offset);
        }

        End += length;
        LastSequenceNr = lastSequenceNr;
        DeletedTo = deletedTo;
    }

    /// <summary>Durably writes records at the end, so that recovery can tell a tear from damage, whatever they hold.</summary>
    /// <param name="buffer">The records, and then a sector of room.</param>
    /// <param name="length">The size of the records.</param>
    private void Write(Span<byte> buffer, int length)
    {
        var hasAmbiguousStart = HasAmbiguousStart(buffer[..length]);
        var stored = PadAndMask(buffer, length);
        if (!hasAmbiguousStart && !TornWrite.HasAmbiguousSector(stored, End, _unwritten))
        {
            WriteAndSync(stored, End);
            return;
        }

        // The first sector decides whether an atomic write exists, so it must hold a whole header.
        Header.ToggleMask(stored, End);
        if (TornWrite.RestOfSector(End) < RecordHeader.Size)
        {
            AppendFiller();
            Write(buffer, length);
            return;
        }

        MarkAsAtomic(buffer[..length]);
        stored = PadAndMask(buffer, length);
        var first = TornWrite.RestOfSector(End);
        WriteAndSync(stored[first..], End + first);
        WriteAndSync(stored[..first], End);
    }

    private bool HasAmbiguousStart(ReadOnlySpan<byte> records)
    {
        for (var at = 0; RecordHeader.TryRead(records[at..], out var record); at += record.TotalLength)
        {
            if (TornWrite.HasAmbiguousStart(records[at..], End + at))
            {
                return true;
            }
        }

        return false;
    }

    private void MarkAsAtomic(Span<byte> records)
    {
        for (; RecordHeader.TryRead(records, out var record); records = records[record.TotalLength..])
        {
            var flags = record.TotalLength < records.Length ? RecordFlags.AtomicPart : RecordFlags.AtomicEnd;
            (record with { Flags = flags }).WriteTo(records[..record.TotalLength], Ordinal);
        }
    }

    /// <summary>Moves the end into the next sector, with a deletion that deletes nothing new.</summary>
    private void AppendFiller()
    {
        var header = new RecordHeader(SegmentRecordKind.Deletion, FillerBytes, 0, DeletedTo);
        Span<byte> buffer = stackalloc byte[header.TotalLength + TornWrite.SectorBytes];
        buffer.Fill(byte.MaxValue);
        header.WriteTo(buffer[..header.TotalLength], Ordinal);
        WriteAndSync(PadAndMask(buffer, header.TotalLength), End);
        End += header.TotalLength;
    }

    /// <summary>Returns what the file gets for the records at the beginning of a buffer.</summary>
    private Span<byte> PadAndMask(Span<byte> buffer, int length)
    {
        var stored = buffer[..(length + (Header.IsReused ? ReusedFile.PaddingAfter(End + length) : 0))];
        stored[length..].Clear();
        Header.ToggleMask(stored, End);
        return stored;
    }

    private void WriteAndSync(ReadOnlySpan<byte> stored, long offset)
    {
        _file.Write(stored, offset);
        var end = offset + stored.Length;
        if (end > _allocatedTo)
        {
            // Preallocate space after a small write. Large writes extend the file themselves.
            if (stored.Length < GrowBy / 8)
            {
                _file.Write(Zeros, end);
                end += Zeros.Length;
            }

            _allocatedTo = end;
        }

        _file.Sync();
    }

    /// <summary>Makes a newly opened segment durable up to its last record. A reused file must get no more records.</summary>
    public void Recover()
    {
        // The remains of a torn write could be mistaken for a record after later appends. Truncating a reused file would
        // leave zeros in the middle of a sector, which are neither old data nor masked.
        if (End < _allocatedTo && !Header.IsReused)
        {
            _file.Truncate(End);
            _allocatedTo = End;
        }

        // The last write may be only in the page cache, because the process died before its sync or the sync failed. Linux marks
        // the pages clean in the second case, so another sync writes them only if they are written again.
        var lastWrite = new byte[End - _lastWriteStart];
        ReadExactly(lastWrite, _lastWriteStart);
        _file.Write(lastWrite, _lastWriteStart);
        _file.Sync();
    }

    /// <summary>Ignores the events from a sequence number on, because a later segment supersedes them.</summary>
    public void DiscardFrom(long sequenceNr)
    {
        LastSequenceNr = Math.Min(LastSequenceNr, sequenceNr - 1);
        _index.RemoveAll(indexEntry => indexEntry.SequenceNr >= sequenceNr);
    }

    /// <summary>Lazily reads the events from a sequence number on, one record at a time.</summary>
    /// <exception cref="InvalidDataException">A record is corrupt.</exception>
    public IEnumerable<(long SequenceNr, ReadOnlyMemory<byte> Body)> Read(long from)
    {
        if (LastSequenceNr < from || LastSequenceNr < Header.FirstSequenceNr)
        {
            yield break;
        }

        var position = _index[0].Offset;
        foreach (var indexEntry in _index)
        {
            position = indexEntry.SequenceNr <= from ? indexEntry.Offset : position;
        }

        for (var sequenceNr = long.MinValue; sequenceNr < LastSequenceNr;)
        {
            var (header, body) = ReadRecord(position);
            position += header.TotalLength;
            if (header.Kind == SegmentRecordKind.Event)
            {
                sequenceNr = header.SequenceNr;
                if (sequenceNr >= from)
                {
                    yield return (sequenceNr, body);
                }
            }
        }
    }

    private static Span<byte> ReadWhole(IFileSystem fileSystem, string path, ArrayBufferWriter<byte> buffer)
    {
        using var file = fileSystem.Open(path, FileAccess.Read, FileShare.Read);
        var length = file.Length;
        if (length > Array.MaxLength)
        {
            throw new InvalidDataException(
                $"{path} has {length} bytes, which is too large: it is damaged, or not a journal segment");
        }

        var bytes = buffer.GetSpan((int)length)[..(int)length];
        return file.Read(bytes, 0) == length ? bytes : throw new EndOfStreamException($"{path} ends before byte {length}");
    }

    public void Dispose() => _file.Dispose();

    private (RecordHeader Header, ReadOnlyMemory<byte> Body) ReadRecord(long position)
    {
        Span<byte> fixedPart = stackalloc byte[RecordHeader.Size];
        ReadExactly(fixedPart, position);
        Header.ToggleMask(fixedPart, position);
        if (RecordHeader.TryRead(fixedPart, out var header) && header.Length <= End - position - RecordHeader.Size)
        {
            var record = new byte[header.TotalLength];
            ReadExactly(record, position);
            Header.ToggleMask(record, position);
            if (RecordHeader.IsIntact(record, Ordinal))
            {
                return (header, record.AsMemory(RecordHeader.Size));
            }
        }

        throw JournalDamage.Error($"{Path} is damaged at byte {position}");
    }

    private void ReadExactly(Span<byte> buffer, long position)
    {
        if (_file.Read(buffer, position) != buffer.Length)
        {
            throw JournalDamage.Error($"{Path} ends before byte {position + buffer.Length}");
        }
    }
}
