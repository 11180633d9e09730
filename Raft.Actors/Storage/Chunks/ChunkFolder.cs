using System.Buffers.Binary;
using System.Globalization;
using Raft.Actors.Serialization;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage.Chunks;

/// <summary>A stored object: which serializer reads it, and its bytes.</summary>
/// <param name="Serializer">The serializer's number in Akka.</param>
/// <param name="Manifest">The name that the serializer gets beside the bytes.</param>
/// <param name="Bytes">The object.</param>
internal readonly record struct StoredObject(int Serializer, string Manifest, ReadOnlyMemory<byte> Bytes);

/// <summary>
/// A folder with a file for each chunk of a snapshot, named by its sequence number. A file is there as a whole or not at all,
/// and begins with a checksum of the rest.
/// </summary>
internal sealed class ChunkFolder(string path)
{
    private const string Ending = ".chunk";
    private const int HeadHint = 64;

    /// <summary>Stores one durably; an earlier one of that number is replaced.</summary>
    /// <exception cref="IOException">It may not be on the disk.</exception>
    public void Save(long sequenceNr, StoredObject stored)
    {
        var head = new WireWriter(HeadHint);
        head.Signed(stored.Serializer);
        head.Text(stored.Manifest);
        head.Index(stored.Bytes.Length);
        var start = head.ToArray();
        var content = new byte[sizeof(uint) + start.Length + stored.Bytes.Length];
        start.CopyTo(content, sizeof(uint));
        stored.Bytes.Span.CopyTo(content.AsSpan(sizeof(uint) + start.Length));
        BinaryPrimitives.WriteUInt32LittleEndian(content, Crc32C.Of(content.AsSpan(sizeof(uint))));

        // Somebody may have removed the folder from under a running server. A later read misses its content.
        if (!Directory.Exists(path))
        {
            Directory.CreateDirectory(path);
            DurableDirectory.Sync(Path.GetDirectoryName(path)!);
        }

        NewFile.Replace(FileOf(sequenceNr), _ => content, isDurable: true);
    }

    /// <summary>The highest number at or below one; null if there is none.</summary>
    public long? FindAtOrBelow(long sequenceNr) =>
        File.Exists(FileOf(sequenceNr)) ? sequenceNr
        : Directory.Exists(path) ? SequenceNrs().Where(found => found <= sequenceNr).Select(static found => (long?)found).Max()
        : null;

    /// <exception cref="MalformedMessageException">It is damaged.</exception>
    /// <exception cref="IOException">It cannot be read.</exception>
    public StoredObject Read(long sequenceNr)
    {
        var content = File.ReadAllBytes(FileOf(sequenceNr));
        if (content.Length <= sizeof(uint)
            || BinaryPrimitives.ReadUInt32LittleEndian(content) != Crc32C.Of(content.AsSpan(sizeof(uint))))
        {
            throw new MalformedMessageException($"{FileOf(sequenceNr)} is damaged");
        }

        var reader = new WireReader(content.AsMemory(sizeof(uint)));
        return new StoredObject(reader.SignedInt(), reader.Text(), reader.Bytes());
    }

    /// <summary>Deletes one, if it is there. That need not survive a power failure: nobody counts on its being gone.</summary>
    public void Delete(long sequenceNr)
    {
        if (Directory.Exists(path))
        {
            File.Delete(FileOf(sequenceNr));
        }
    }

    /// <summary>Removes what a crash left of files that were being written.</summary>
    public void ClearUp()
    {
        foreach (var file in Directory.GetFiles(path, "*.new"))
        {
            File.Delete(file);
        }
    }

    /// <summary>The numbers of all that are there.</summary>
    public IEnumerable<long> SequenceNrs()
    {
        foreach (var file in Directory.EnumerateFiles(path, "*" + Ending))
        {
            var name = Path.GetFileNameWithoutExtension(file.AsSpan());
            if (long.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out var sequenceNr))
            {
                yield return sequenceNr;
            }
        }
    }

    private string FileOf(long sequenceNr) =>
        Path.Combine(path, sequenceNr.ToString("D19", CultureInfo.InvariantCulture) + Ending);
}
