using Raft.Actors.Storage.Files;
using Raft.Actors.Storage.Segments;

namespace Raft.Simulation.Storage;

/// <summary>Damages synced data, at most once per file.</summary>
internal sealed class DiskDamage(StorageServer server)
{
    private readonly SimulatedFileSystem _fileSystem = server.FileSystem;

    /// <summary>The journal's files, oldest first.</summary>
    public string[] Segments => [.. _fileSystem.GetFiles(StorageServer.Directory, Segment.Pattern).Order(StringComparer.Ordinal)];

    public bool IsJournalDamaged => Segments.Any(path => _fileSystem.FindFile(path)!.DamagedAt is not null);

    public void FlipBitInChunk()
    {
        if (Pick(_fileSystem.GetFiles(ChunkWorkload.Directory, "*.chunk")) is { } path && CanDamage(path))
        {
            var bytes = _fileSystem.ReadAllBytes(path);
            var offset = FlipBit(bytes, 0, bytes.Length);
            Corrupt("bit rot in a chunk", path, bytes.AsSpan(offset, 1), offset);
        }
    }

    public void FlipBitInSegment()
    {
        if (Pick(Segments) is not { } path || !CanDamage(path))
        {
            return;
        }

        var bytes = _fileSystem.ReadAllBytes(path);
        if (Pick(PartsOf(bytes)) is { } part)
        {
            var offset = FlipBit(bytes, part.Start, part.End);
            if (part.Kind != SegmentRecordKind.Event || !HasEmptySector(bytes, part))
            {
                Corrupt("bit rot in a segment", path, bytes.AsSpan(offset, 1), offset);
            }
        }
    }

    /// <summary>Zeroes the last records, like a disk that ignored a sync. Only the confirmed mark can reveal that.</summary>
    public void LoseTail()
    {
        if (Segments is [.., var path] && CanDamage(path)
            && PartsOf(_fileSystem.ReadAllBytes(path)) is [_, .. var records]
            && Pick(records) is { } first)
        {
            Corrupt("lost tail", path, new byte[records[^1].End - first.Start], first.Start);
        }
    }

    /// <summary>Lists a segment's header and its intact records.</summary>
    private static Part[] PartsOf(byte[] bytes)
    {
        if (SegmentHeader.TryDecode(bytes, out var position) is null)
        {
            return [];
        }

        List<Part> parts = [new(0, position, Kind: null)];
        while (RecordHeader.TryRead(bytes.AsSpan(position), out var record)
            && record.TotalLength <= bytes.Length - position
            && RecordHeader.IsIntact(bytes.AsSpan(position, record.TotalLength)))
        {
            parts.Add(new(position, position + record.TotalLength, record.Kind));
            position += record.TotalLength;
        }

        return [.. parts];
    }

    // If a damaged record has only zeros in one of its sectors, no reader can distinguish it from a torn write.
    private static bool HasEmptySector(byte[] bytes, Part part) => Enumerable.Range(part.Start, part.End - part.Start)
        .GroupBy(static offset => offset / SimulatedFile.SectorBytes)
        .Any(sector => sector.All(offset => bytes[offset] == 0));

    private bool CanDamage(string path) => _fileSystem.FindFile(path) is { IsDurable: true, DamagedAt: null };

    private int FlipBit(byte[] bytes, int start, int end)
    {
        // Headers are a small part of the bytes, but steer the reader.
        var limit = server.Random.Pick(end, Math.Min(end, start + RecordHeader.Size));
        var offset = (int)server.Random.Between(start, limit - 1);
        bytes[offset] ^= (byte)(1 << server.Random.Next(8));
        return offset;
    }

    private void Corrupt(string name, string path, ReadOnlySpan<byte> bytes, int offset)
    {
        server.Count(name, $"{Path.GetFileName(path)} at {offset}");
        _fileSystem.FindFile(path)!.Corrupt(bytes, offset);
    }

    // Prefer the last item, because damage at the journal's end is the hardest to classify.
    private T? Pick<T>(T[] items)
        where T : class => items.Length == 0 ? null : server.Random.Pick(items[^1], server.Random.Pick<T>(items));

    private sealed record Part(int Start, int End, SegmentRecordKind? Kind);
}
