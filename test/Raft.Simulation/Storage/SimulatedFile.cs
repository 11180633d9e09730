using Raft.Actors.Storage.Segments;
using Raft.TestKit.World;

namespace Raft.Simulation.Storage;

/// <summary>A file's content in the page cache and on the disk. The disk writes each sector atomically, in any order.</summary>
internal sealed class SimulatedFile(SeededRandom random)
{
    public const int SectorBytes = TornWrite.SectorBytes;

    // A missing sector holds zeros, which keeps preallocated space cheap. Sectors are immutable, so both maps can share them.
    private readonly Dictionary<long, byte[]> _cache = [];
    private readonly Dictionary<long, byte[]> _disk = [];
    private readonly SortedSet<long> _dirty = [];
    private long _lengthOnDisk;

    public long Length { get; private set; }

    /// <summary>The offset at which <see cref="Corrupt"/> changed the file; null if the file is intact.</summary>
    public long? DamagedAt { get; private set; }

    /// <summary>The content that the file had when it last became a spare file; empty if it never did.</summary>
    public byte[] OldContent { get; private set; } = [];

    /// <summary>Whether a power loss would leave the file unchanged.</summary>
    public bool IsDurable => Length == _lengthOnDisk && HashOf(_cache) == HashOf(_disk);

    public ulong Hash => Digest.Mix(HashOf(_cache), (ulong)Length);

    public int Read(Span<byte> buffer, long offset)
    {
        buffer = buffer[..(int)Math.Clamp(Length - offset, 0, buffer.Length)];
        buffer.Clear();
        foreach (var (sector, inSector, inBuffer) in Split(offset, buffer.Length))
        {
            if (_cache.TryGetValue(sector, out var content))
            {
                content.AsSpan(inSector).CopyTo(buffer[inBuffer]);
            }
        }

        return buffer.Length;
    }

    public void Write(ReadOnlySpan<byte> bytes, long offset)
    {
        foreach (var (sector, inSector, inBuffer) in Split(offset, bytes.Length))
        {
            var old = _cache.GetValueOrDefault(sector);
            if (old is not null || _disk.ContainsKey(sector) || bytes[inBuffer].ContainsAnyExcept((byte)0))
            {
                var content = old?.ToArray() ?? new byte[SectorBytes];
                bytes[inBuffer].CopyTo(content.AsSpan(inSector));
                _cache[sector] = content;
                _dirty.Add(sector);
            }
        }

        Length = Math.Max(Length, offset + bytes.Length);
    }

    /// <summary>Writes the sectors before a random one, like a write that a full disk or a signal interrupts.</summary>
    public void WritePrefix(ReadOnlySpan<byte> bytes, long offset)
    {
        var end = RoundDown(offset + random.Next(bytes.Length));
        if (end > offset)
        {
            Write(bytes[..(int)(end - offset)], offset);
        }
    }

    public void Truncate(long length)
    {
        ClearFrom(_cache, length);
        _dirty.IntersectWith(_cache.Keys);
        Length = length;
        DamagedAt = DamagedAt < length ? DamagedAt : null;
    }

    public void Sync()
    {
        WriteBack(probability: 1);
        SetLengthOnDisk(Length);
    }

    /// <summary>Fails like Linux: the sectors that were not written stay readable, but no later sync writes them.</summary>
    public void FailSync() => WriteBack(random.Pick(0, 0.5));

    /// <summary>Drops the clean sectors from the cache, which reveals what a failed sync has lost.</summary>
    public void Evict()
    {
        foreach (var sector in _cache.Keys.Except(_dirty).ToList())
        {
            _cache.Remove(sector);
        }

        foreach (var (sector, content) in _disk)
        {
            _cache.TryAdd(sector, content);
        }

        ClearFrom(_cache, Length);
    }

    /// <summary>Keeps each unsynced sector with a probability, and any length between the synced one and the current.</summary>
    public void LosePower(double probability)
    {
        var partlyGrown = Math.Max(_lengthOnDisk, RoundDown(random.Between(0, Length)));
        WriteBack(probability);
        Length = random.Pick(_lengthOnDisk, partlyGrown, Length);
        SetLengthOnDisk(Length);
        Evict();
    }

    /// <summary>Changes the bytes of a durable file, like a failing disk.</summary>
    public void Corrupt(ReadOnlySpan<byte> bytes, long offset)
    {
        Write(bytes, offset);
        Sync();
        DamagedAt = offset;
    }

    /// <summary>Records the content of a spare file. Damage to it no longer matters.</summary>
    public void OnRetired()
    {
        OldContent = new byte[Length];
        Read(OldContent, 0);
        DamagedAt = null;
    }

    private void WriteBack(double probability)
    {
        foreach (var sector in _dirty.Where(_ => random.Chance(probability)))
        {
            _disk[sector] = _cache[sector];
        }

        _dirty.Clear();
    }

    private void SetLengthOnDisk(long length)
    {
        ClearFrom(_disk, length);
        _lengthOnDisk = length;
    }

    private static void ClearFrom(Dictionary<long, byte[]> sectors, long offset)
    {
        foreach (var sector in sectors.Keys.Where(sector => sector >= offset / SectorBytes).ToList())
        {
            sectors.Remove(sector, out var old);
            var kept = offset - (sector * SectorBytes);
            if (kept > 0)
            {
                sectors[sector] = [.. old.AsSpan(0, (int)kept), .. new byte[SectorBytes - kept]];
            }
        }
    }

    // XOR makes the hash independent of the map's order.
    private static ulong HashOf(Dictionary<long, byte[]> sectors) => sectors
        .Where(static sector => sector.Value.AsSpan().ContainsAnyExcept((byte)0))
        .Aggregate(0UL, static (hash, sector) => hash ^ Digest.Mix(Digest.Of(sector.Value), (ulong)sector.Key));

    private static long RoundDown(long offset) => offset / SectorBytes * SectorBytes;

    private static IEnumerable<(long Sector, Range InSector, Range InBuffer)> Split(long offset, int length)
    {
        for (var done = 0; done < length;)
        {
            var start = (int)((offset + done) % SectorBytes);
            var count = Math.Min(SectorBytes - start, length - done);
            yield return ((offset + done) / SectorBytes, start..(start + count), done..(done + count));
            done += count;
        }
    }
}
