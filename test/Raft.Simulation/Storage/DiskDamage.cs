using Raft.Actors.Storage.Files;
using Raft.Actors.Storage.Segments;

namespace Raft.Simulation.Storage;

/// <summary>Damages synced data, at most once per file.</summary>
internal sealed class DiskDamage(StorageServer server)
{
    private readonly SimulatedFileSystem _fileSystem = server.FileSystem;

    /// <summary>The journal's files, oldest first.</summary>
    public string[] Segments => [.. _fileSystem.GetFiles(StorageServer.Directory, Segment.Pattern).Order(StringComparer.Ordinal)];

    public string[] Spares => _fileSystem.GetFiles(StorageServer.Directory, SpareFiles.Pattern);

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
        if (Pick(UnmaskParts([.. bytes])) is { } part)
        {
            var offset = FlipBit(bytes, part.Start, part.End);
            var name = IsReused(path) ? "bit rot in a reused segment" : "bit rot in a segment";
            Corrupt(name, path, bytes.AsSpan(offset, 1), offset);
        }
    }

    public bool IsReused(string path) => _fileSystem.FindFile(path)!.OldContent.Length > 0;

    /// <summary>Puts a reused segment's old content back, like a disk that ignored all writes to it.</summary>
    public void LoseReuse()
    {
        if (Pick(Array.FindAll(Segments, IsReused)) is { } path && CanDamage(path))
        {
            Corrupt("lost reuse", path, _fileSystem.FindFile(path)!.OldContent, 0);
        }
    }

    /// <summary>Undoes the last records, like a disk that ignored a sync. Only the confirmed mark can reveal that.</summary>
    public void LoseTail()
    {
        if (Segments is [.., var path] && CanDamage(path)
            && UnmaskParts(_fileSystem.ReadAllBytes(path)) is [_, .. var records]
            && Pick(records) is { } first)
        {
            // A reused file had padding up to the end of that sector, and then its old content.
            var header = SegmentHeader.TryDecode(_fileSystem.ReadAllBytes(path))!;
            byte[] before = [.. _fileSystem.FindFile(path)!.OldContent];
            Array.Resize(ref before, records[^1].End + ReusedFile.PaddingAfter(records[^1].End));
            var padding = before.AsSpan(first.Start, ReusedFile.PaddingAfter(first.Start));
            padding.Clear();
            header.ToggleMask(padding, first.Start);
            var end = header.IsReused ? before.Length : records[^1].End;
            Corrupt("lost tail", path, before.AsSpan(first.Start..end), first.Start);
        }
    }

    /// <summary>Unmasks a segment, and lists its header and its intact records.</summary>
    private static Part[] UnmaskParts(byte[] bytes)
    {
        if (Segment.Unmask(bytes) is not { } header)
        {
            return [];
        }

        List<Part> parts = [new(0, SegmentHeader.LengthFor(header.PersistenceId))];
        var position = header.RecordsStart;
        while (RecordHeader.TryRead(bytes.AsSpan(position), out var record)
            && record.TotalLength <= bytes.Length - position
            && RecordHeader.IsIntact(bytes.AsSpan(position, record.TotalLength), header.Ordinal))
        {
            parts.Add(new(position, position + record.TotalLength));
            position += record.TotalLength;
        }

        return [.. parts];
    }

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

    private sealed record Part(int Start, int End);
}
