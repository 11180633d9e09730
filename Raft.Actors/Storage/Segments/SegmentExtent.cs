using System.Buffers;
using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage.Segments;

/// <summary>
/// The synced prefix of a segment. It is immutable, so another thread can verify it concurrently with later writes.
/// </summary>
/// <param name="FileSystem">The file system.</param>
/// <param name="Path">The file's path.</param>
/// <param name="Header">The segment's header.</param>
/// <param name="End">The offset after the last synced record.</param>
internal sealed record SegmentExtent(IFileSystem FileSystem, string Path, SegmentHeader Header, long End)
{
    private const int StepBytes = 256 * 1024;

    /// <summary>Verifies the header and each record, in steps of about 256 KiB.</summary>
    /// <returns>The number of bytes read in each step.</returns>
    /// <exception cref="InvalidDataException">The header or a record is corrupt.</exception>
    /// <exception cref="IOException">The file is missing, too short or unreadable.</exception>
    public IEnumerable<long> Verify()
    {
        using var file = FileSystem.OpenSequential(Path);
        var header = new byte[SegmentHeader.LengthFor(Header.PersistenceId)];
        file.ReadExactly(header);
        if (SegmentHeader.TryDecode(header) != Header)
        {
            throw new InvalidDataException("its header is invalid");
        }

        file.Position = Header.RecordsStart;
        var reported = 0L;
        var next = Header.FirstSequenceNr;
        while (file.Position < End)
        {
            next = VerifyRecord(file, next);
            if (file.Position - reported >= StepBytes)
            {
                yield return file.Position - reported;
                reported = file.Position;
            }
        }

        yield return End - reported;
    }

    /// <summary>
    /// Verifies the record at the stream's position, and returns the expected sequence number of the next event.
    /// </summary>
    private long VerifyRecord(Stream file, long sequenceNr)
    {
        var offset = file.Position;
        Span<byte> fixedPart = stackalloc byte[RecordHeader.Size];
        file.ReadExactly(fixedPart);
        Header.ToggleMask(fixedPart, offset);
        if (RecordHeader.TryRead(fixedPart, out var header) && header.Length <= End - file.Position
            && (header.Kind == SegmentRecordKind.Deletion || header.SequenceNr == sequenceNr))
        {
            using var buffer = MemoryPool<byte>.Shared.Rent(header.TotalLength);
            var record = buffer.Memory.Span[..header.TotalLength];
            fixedPart.CopyTo(record);
            file.ReadExactly(record[RecordHeader.Size..]);
            Header.ToggleMask(record[RecordHeader.Size..], offset + RecordHeader.Size);
            if (RecordHeader.IsIntact(record, Header.Ordinal))
            {
                return header.Kind == SegmentRecordKind.Event ? sequenceNr + 1 : sequenceNr;
            }
        }

        throw new InvalidDataException($"the record at byte {offset} is invalid");
    }
}

/// <summary>
/// A registry of the running <see cref="SegmentJournal"/> actors. Other journal plugins do not support the scrubber's
/// requests.
/// </summary>
internal static class SegmentJournals
{
    private static readonly ConditionalWeakTable<ActorSystem, ConcurrentDictionary<string, IActorRef>> BySystem = [];

    /// <summary>Returns the running journals of an actor system, by persistence id.</summary>
    public static ConcurrentDictionary<string, IActorRef> Of(ActorSystem system) => BySystem.GetOrCreateValue(system);
}

/// <summary>Asks a <see cref="SegmentJournal"/> to list its segments. The response is <see cref="SegmentsListed"/>.</summary>
internal sealed record ListSegments;

/// <summary>The response to <see cref="ListSegments"/>: the journal's segments, oldest first.</summary>
internal sealed record SegmentsListed(ImmutableArray<SegmentExtent> Segments);

/// <summary>
/// Asks a <see cref="SegmentJournal"/> to stop appending to a segment, so that compaction can delete it. The response is
/// <see cref="SegmentSealed"/>.
/// </summary>
/// <param name="Path">The segment's file; null for the last segment.</param>
internal sealed record SealSegment(string? Path);

/// <summary>
/// The response to <see cref="SealSegment"/>: the sequence number of the segment's last event, or null if compaction has
/// deleted the segment.
/// </summary>
internal sealed record SegmentSealed(long? LastSequenceNr);
