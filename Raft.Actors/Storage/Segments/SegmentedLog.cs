using System.Buffers;
using System.Globalization;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage.Segments;

/// <summary>
/// Stores one persistence id's events in append-only segment files. Each write is appended to the newest segment and synced
/// before it is acknowledged. Deletion reclaims space one whole segment at a time. Not thread-safe.
/// </summary>
/// <remarks>
/// A crash can tear only the last write, which was not acknowledged, and opening the log truncates it. Damage anywhere else
/// is an error, unless a later snapshot covers the damaged events. They then count as deleted.
/// <para>After a failed write or sync, the content on disk is unknown. The next write therefore starts a new segment, whose
/// header supersedes the uncertain events.</para>
/// </remarks>
internal sealed class SegmentedLog : IDisposable
{
    private readonly IFileSystem _fileSystem;
    private readonly string _directory;
    private readonly string _persistenceId;
    private readonly long _segmentSize;
    private readonly List<Segment> _segments = [];
    private readonly ArrayBufferWriter<byte> _buffer = new();
    private readonly List<SegmentIndexEntry> _offsets = [];

    // The files before covered damage. The next deletion removes them.
    private readonly Queue<string> _ignoredFiles = [];
    private readonly Dictionary<string, IDisposable?> _watches = [];
    private readonly SpareFiles _spares;
    private bool _isReadOnly;
    private bool _mustRoll;

    // The next segment's file, if a failed attempt to reuse a spare file may have left it.
    private string? _unfinished;

    private SegmentedLog(IFileSystem fileSystem, string directory, string persistenceId, long segmentSize)
    {
        _fileSystem = fileSystem;
        _directory = directory;
        _persistenceId = persistenceId;
        _segmentSize = segmentSize;
        _spares = new SpareFiles(fileSystem, directory);
    }

    /// <summary>The highest sequence number, including deleted events, or 0 if no event was ever written.</summary>
    public long LastSequenceNr { get; private set; }

    /// <summary>The sequence number up to which events are deleted.</summary>
    public long DeletedTo { get; private set; }

    /// <summary>Whether the log was opened despite damage that a snapshot covers.</summary>
    public bool HasSkippedDamage { get; private set; }

    /// <summary>Describes the torn write that opening the log has dropped; null if there was none.</summary>
    public string? DroppedWrite { get; private set; }

    /// <summary>The number of segment files.</summary>
    public int Segments => _segments.Count;

    public bool HasSpareFiles => _spares.Count > 0;

    private long NextOrdinal => _segments.Count == 0 ? 1 : _segments[^1].Ordinal + 1;

    private bool IsRollDue => _segments.Count == 0 || _mustRoll || _segments[^1].End >= _segmentSize;

    /// <summary>
    /// Opens the log in an existing directory and verifies all segments. Only if they are intact does it truncate a torn
    /// write, make the last write durable, and delete a partially created segment and the spare files.
    /// </summary>
    /// <param name="fileSystem">The file system.</param>
    /// <param name="directory">The directory that contains the segments.</param>
    /// <param name="persistenceId">The persistence id that owns the events.</param>
    /// <param name="segmentSize">The size in bytes at which a new segment is started.</param>
    /// <param name="confirmed">
    /// The sequence number that the log must at least reach (see <see cref="ConfirmedMark"/>).
    /// </param>
    /// <exception cref="InvalidDataException">
    /// A segment is missing, damaged or owned by another persistence id. No file was modified.
    /// </exception>
    public static SegmentedLog Open(
        IFileSystem fileSystem, string directory, string persistenceId, long segmentSize, long confirmed) =>
        Open(new SegmentedLog(fileSystem, directory, persistenceId, segmentSize), confirmed);

    /// <summary>
    /// Opens and verifies the log like <see cref="Open(IFileSystem, string, string, long, long)"/>, but never writes,
    /// truncates or deletes a file.
    /// </summary>
    /// <exception cref="InvalidDataException">A segment is missing, damaged or owned by another persistence id.</exception>
    public static SegmentedLog OpenReadOnly(IFileSystem fileSystem, string directory, string persistenceId, long confirmed) =>
        Open(new SegmentedLog(fileSystem, directory, persistenceId, 0) { _isReadOnly = true }, confirmed);

    private static SegmentedLog Open(SegmentedLog log, long confirmed)
    {
        try
        {
            JournalQuarantine.RequireSnapshotsNotMoved(log._fileSystem, log._directory);
            var files = log._fileSystem.GetFiles(log._directory, Segment.Pattern).Order(StringComparer.Ordinal).ToList();
            var unfinished = files is [.., var last] && Segment.IsUnfinished(log._fileSystem, last, log._persistenceId)
                ? last
                : null;
            files.Remove(unfinished!);
            log.Load(files, confirmed);
            if (!log._isReadOnly)
            {
                log.CleanUpAfterCrash(unfinished);
                log._segments.ForEach(log.Watch);
            }

            return log;
        }
        catch
        {
            log.Dispose();
            throw;
        }
    }

    /// <summary>Appends events and makes them durable.</summary>
    /// <param name="firstSequenceNr">
    /// The sequence number of the first event, which must follow <see cref="LastSequenceNr"/>.
    /// </param>
    /// <param name="bodies">The encoded events.</param>
    /// <exception cref="InvalidOperationException">
    /// The sequence number is not the next one, which indicates another writer.
    /// </exception>
    /// <exception cref="IOException">
    /// The write failed. The events may be on disk, but this instance treats them as not written.
    /// </exception>
    public void Append(long firstSequenceNr, IReadOnlyList<EventBody> bodies)
    {
        if (firstSequenceNr != LastSequenceNr + 1)
        {
            throw new InvalidOperationException(
                $"event {firstSequenceNr} of {_persistenceId} cannot follow event {LastSequenceNr}: "
                + "another process has written this journal");
        }

        _buffer.ResetWrittenCount();
        _offsets.Clear();
        for (var i = 0; i < bodies.Count; i++)
        {
            _offsets.Add(new SegmentIndexEntry(firstSequenceNr + i, _buffer.WrittenCount));
            Buffer(new RecordHeader(SegmentRecordKind.Event, bodies[i].Length, i, firstSequenceNr + i), bodies[i]);
        }

        Write(LastSequenceNr + bodies.Count, DeletedTo);
    }

    /// <summary>
    /// Durably deletes the events up to a sequence number, and removes segments that contain only deleted events. The newest
    /// segment is always kept.
    /// </summary>
    public void DeleteTo(long sequenceNr)
    {
        sequenceNr = Math.Min(sequenceNr, LastSequenceNr);
        if (sequenceNr > DeletedTo)
        {
            _buffer.ResetWrittenCount();
            _offsets.Clear();
            Buffer(new RecordHeader(SegmentRecordKind.Deletion, 0, 0, sequenceNr), default);
            Write(LastSequenceNr, sequenceNr);
        }

        // An earlier call may have failed after its write, so the files are removed even if no event is new.
        while (_ignoredFiles.TryPeek(out var ignored))
        {
            _fileSystem.Delete(ignored);
            _ignoredFiles.Dequeue();
        }

        while (_segments.Count > 1 && _segments[0].LastSequenceNr <= DeletedTo)
        {
            Close(_segments[0]);
            _spares.Retire(_segments[0]);
            _segments.RemoveAt(0);
        }

        _spares.DeleteUnused();
        _fileSystem.SyncDirectory(_directory);
        _spares.OnDirectorySynced();
    }

    /// <summary>Deletes the spare files. The current segments will be deleted too, instead of becoming spare files.</summary>
    public void DeleteSpareFiles()
    {
        _spares.GiveUp(NextOrdinal);
        _spares.DeleteUnused();
    }

    /// <summary>Returns the synced prefix of each segment, oldest first.</summary>
    public ImmutableArray<SegmentExtent> Extents() =>
        [.. _segments.Select(segment => new SegmentExtent(_fileSystem, segment.Path, segment.Header, segment.End))];

    /// <summary>
    /// Closes a segment for further writes, so that <see cref="DeleteTo"/> can remove its file. The caller wants to be rid
    /// of deleted data or of a bad sector, so no file that exists now is reused, and the next deletion removes the spare files.
    /// </summary>
    /// <returns>The sequence number of its last event; null if the segment was deleted.</returns>
    public long? Seal(string? path)
    {
        var segment = _segments.FindLast(segment => path is null || segment.Path == path);
        if (segment is null)
        {
            return null;
        }

        _mustRoll |= segment == _segments[^1];
        _spares.GiveUp(nextOrdinal: NextOrdinal);
        return segment.LastSequenceNr;
    }

    /// <summary>Reads the events in an inclusive range of sequence numbers in order, skipping deleted events.</summary>
    public IEnumerable<(long SequenceNr, ReadOnlyMemory<byte> Body)> Read(long from, long to)
    {
        from = Math.Max(from, DeletedTo + 1);
        foreach (var segment in _segments)
        {
            foreach (var record in segment.Read(from))
            {
                if (record.SequenceNr > to)
                {
                    yield break;
                }

                yield return record;
            }
        }
    }

    public void Dispose() => _segments.ForEach(Close);

    private static long OrdinalOf(string path)
    {
        var name = Path.GetFileNameWithoutExtension(path)["journal-".Length..];
        return long.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out var ordinal)
            ? ordinal
            : throw new InvalidDataException($"{path} is not a valid name for a journal segment: move the file elsewhere");
    }

    private void Watch(Segment segment) => _watches.Add(segment.Path, _fileSystem.Watch(segment.Path));

    private void Close(Segment segment)
    {
        _watches.Remove(segment.Path, out var watch);
        watch?.Dispose();
        segment.Dispose();
    }

    private void Load(List<string> files, long confirmed)
    {
        try
        {
            // All files share one buffer, because new memory costs more than reading them.
            var buffer = new ArrayBufferWriter<byte>();
            files.ForEach(file => Add(file, isLast: file == files[^1], buffer));
            CheckNoEventsMissing(confirmed);
        }
        catch (InvalidDataException error) when (JournalDamage.IsCauseOf(error))
        {
            Dispose();
            _segments.Clear();
            if (!TryLoadAfterDamage(files, confirmed))
            {
                throw;
            }
        }
    }

    /// <summary>Loads the events after the last damage, and returns whether the earlier ones are unnecessary.</summary>
    private bool TryLoadAfterDamage(List<string> files, long confirmed)
    {
        foreach (var file in Enumerable.Reverse(files))
        {
            if (!TryPrepend(file))
            {
                break;
            }
        }

        if (_segments.Count == 0)
        {
            return false;
        }

        var lostTo = _segments[0].Header.FirstSequenceNr - 1;
        var deletedTo = _segments.Max(static segment => segment.DeletedTo);
        LastSequenceNr = _segments[^1].LastSequenceNr;
        DeletedTo = Math.Max(deletedTo, lostTo);
        var events = Read(1, long.MaxValue).Select(static record => EventCodec.ReadRow(record.SequenceNr, record.Body));
        if (LastSequenceNr < confirmed || !SnapshotCoverage.SupersedesEarlierEvents(events))
        {
            return false;
        }

        files[..^_segments.Count].ForEach(_ignoredFiles.Enqueue);
        HasSkippedDamage = true;
        _mustRoll = true;
        return true;
    }

    /// <summary>Adds the intact end of a file before the loaded segments, unless events between them are lost.</summary>
    private bool TryPrepend(string path)
    {
        var next = _segments.FirstOrDefault();
        var ordinal = OrdinalOf(path);
        if (next is not null && (next.StartsAfterDamage || next.Ordinal != ordinal + 1))
        {
            return false;
        }

        var segment = Segment.OpenIntactEnd(_fileSystem, path, ordinal, _persistenceId, isLast: next is null, _isReadOnly);
        if (segment is null)
        {
            return false;
        }

        if (next is { Header.FirstSequenceNr: var first })
        {
            if (segment.Header.FirstSequenceNr > first || segment.LastSequenceNr < first - 1)
            {
                segment.Dispose();
                return false;
            }

            segment.DiscardFrom(first);
        }

        _segments.Insert(0, segment);
        return true;
    }

    private void CheckNoEventsMissing(long confirmed)
    {
        if (_segments is [var first, ..] && first.Header.FirstSequenceNr > DeletedTo + 1)
        {
            throw JournalDamage.Error(
                $"{_directory} is missing events {DeletedTo + 1} to {first.Header.FirstSequenceNr - 1}, which were never "
                + "deleted");
        }

        if (LastSequenceNr < confirmed)
        {
            throw JournalDamage.Error(ConfirmedMark.DataLossMessage(
                _segments.Count == 0 ? _directory : _segments[^1].Path, LastSequenceNr, confirmed));
        }
    }

    private void CleanUpAfterCrash(string? unfinished)
    {
        if (unfinished is not null)
        {
            _fileSystem.Delete(unfinished);
        }

        if (_segments is [.., var last])
        {
            DroppedWrite = last.Remains > 0 ? $"up to {last.Remains} bytes at byte {last.End} of {last.Path}" : null;
            last.Recover();
            _mustRoll |= last.Header.IsReused;
        }

        // An erasure may have sealed the segments before the restart.
        DeleteSpareFiles();
    }

    private void Add(string path, bool isLast, ArrayBufferWriter<byte> buffer)
    {
        var ordinal = OrdinalOf(path);
        if (_segments.Count > 0 && ordinal != _segments[^1].Ordinal + 1)
        {
            throw JournalDamage.Error($"{_directory} is missing {Segment.NameOf(_segments[^1].Ordinal + 1)}");
        }

        var segment = Segment.Open(_fileSystem, path, isLast, _isReadOnly, buffer);
        _segments.Add(segment);
        if (segment.Header.PersistenceId != _persistenceId)
        {
            throw new InvalidDataException($"{path} belongs to {segment.Header.PersistenceId} and not to {_persistenceId}");
        }

        // A disk that has lost the new header of a reused file shows the old segment, whose events would supersede later ones.
        if (segment.Ordinal != ordinal)
        {
            throw JournalDamage.Error($"{path} has the content of {Segment.NameOf(segment.Ordinal)}: it is damaged or renamed");
        }

        var first = segment.Header.FirstSequenceNr;
        if (_segments.Count > 1 && first > LastSequenceNr + 1)
        {
            throw JournalDamage.Error(
                $"{_segments[^2].Path} ends with event {LastSequenceNr}, but the next segment starts with {first}: the file "
                + "is damaged");
        }

        _segments.ForEach(earlier => earlier.DiscardFrom(earlier == segment ? long.MaxValue : first));
        LastSequenceNr = segment.LastSequenceNr;
        DeletedTo = Math.Max(DeletedTo, segment.DeletedTo);
    }

    private void Buffer(RecordHeader header, EventBody body)
    {
        var record = _buffer.GetSpan(header.TotalLength)[..header.TotalLength];
        body.Metadata.Span.CopyTo(record[RecordHeader.Size..]);
        body.Event.Span.CopyTo(record[(RecordHeader.Size + body.Metadata.Length)..]);
        header.WriteTo(record, IsRollDue ? NextOrdinal : _segments[^1].Ordinal);
        _buffer.Advance(header.TotalLength);
    }

    private void Write(long lastSequenceNr, long deletedTo)
    {
        try
        {
            if (IsRollDue)
            {
                Roll();
            }

            _segments[^1].Append(
                _buffer,
                System.Runtime.InteropServices.CollectionsMarshal.AsSpan(_offsets),
                lastSequenceNr,
                deletedTo);
        }
        catch
        {
            // The page cache may now differ from the disk, so the file's fingerprints would be wrong.
            _spares.GiveUp(NextOrdinal);
            _mustRoll = true;
            throw;
        }

        LastSequenceNr = lastSequenceNr;
        DeletedTo = deletedTo;
    }

    private void Roll()
    {
        if (_unfinished is not null)
        {
            _fileSystem.Delete(_unfinished);
        }

        var header = new SegmentHeader(_persistenceId, NextOrdinal, LastSequenceNr + 1, DeletedTo);
        var path = Path.Combine(_directory, Segment.NameOf(header.Ordinal));
        if (!_fileSystem.FileExists(path) && _spares.Take() is { } spare)
        {
            _unfinished = path;
            _segments.Add(Segment.Reuse(_fileSystem, spare, path, header));
        }
        else
        {
            _segments.Add(Segment.Create(_fileSystem, _directory, header));
        }

        _unfinished = null;
        Watch(_segments[^1]);
        _mustRoll = false;
    }
}
