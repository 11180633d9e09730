using System.Text;

namespace Raft.Backups.Archiving;

/// <summary>A segment as it is stored: compressed, perhaps encrypted, and not verified yet.</summary>
/// <param name="Stored">The segment.</param>
/// <param name="Bytes">Its bytes; empty if they must be read from the store.</param>
internal sealed record DownloadedSegment(StoredSegment Stored, ArraySegment<byte> Bytes);

/// <summary>
/// Keeps the segments of a replay's first pass in a temporary file, so that the second pass needs no store. They stay encrypted
/// there, and are verified again when they are read.
/// </summary>
internal sealed class SegmentCopies(ScratchFile file) : IDisposable
{
    private long _count;

    /// <summary>Whether the file has every segment that was added. A disk that is full or fails costs only the copies.</summary>
    public bool IsComplete { get; private set; } = true;

    public void Add(DownloadedSegment segment)
    {
        if (!IsComplete)
        {
            return;
        }

        try
        {
            using var writer = new BinaryWriter(file, Encoding.UTF8, leaveOpen: true);
            writer.Write(segment.Stored.Name);
            writer.Write(segment.Bytes.Count);
            writer.Write(segment.Bytes.Array!, segment.Bytes.Offset, segment.Bytes.Count);
            _count++;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            IsComplete = false;
            file.Dispose();
        }
    }

    /// <summary>Enumerates the segments in the order in which they were added.</summary>
    /// <exception cref="IOException">The file cannot be read, or is damaged.</exception>
    public IEnumerable<DownloadedSegment> Read()
    {
        using var reader = new BinaryReader(file.OpenRead(), Encoding.UTF8);
        for (var number = 0L; number < _count; number++)
        {
            var stored = StoredSegment.TryParse(reader.ReadString());
            var length = reader.ReadInt32();
            if (stored is null || length is < 0 or > TimelineFolder.MaxDownloadBytes)
            {
                throw new IOException("the temporary file of the replay is damaged; check the disk");
            }

            yield return new DownloadedSegment(stored, reader.ReadBytes(length));
        }
    }

    public void Dispose() => file.Dispose();
}
