using System.Buffers.Binary;
using System.Globalization;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage.Chunks;

/// <summary>A serialized object with the metadata needed to deserialize it.</summary>
/// <param name="Serializer">The Akka serializer id.</param>
/// <param name="Manifest">The serializer's manifest.</param>
/// <param name="Bytes">The serialized object.</param>
internal readonly record struct StoredObject(int Serializer, string Manifest, ReadOnlyMemory<byte> Bytes)
{
    /// <inheritdoc cref="SnapshotChunk.Buffer"/>
    public IDisposable? Buffer { get; init; }
}

/// <summary>
/// A directory with one file per snapshot chunk, named by its sequence number. Each file is written atomically and starts
/// with a checksum of its content.
/// </summary>
internal sealed class ChunkFolder(IFileSystem fileSystem, string path)
{
    private const string Extension = ".chunk";
    private const int HeaderSizeHint = 64;

    /// <summary>Stores a chunk durably, replacing any chunk with the same sequence number.</summary>
    /// <exception cref="IOException">The write failed, and the chunk may not be durable.</exception>
    public void Save(long sequenceNr, StoredObject stored)
    {
        var writer = new WireWriter(HeaderSizeHint);
        writer.Signed(stored.Serializer);
        writer.Text(stored.Manifest);
        writer.Index(stored.Bytes.Length);
        var metadata = writer.ToArray();
        byte[] header = [0, 0, 0, 0, .. metadata];
        BinaryPrimitives.WriteUInt32LittleEndian(header, Crc32C.Continue(Crc32C.Of(metadata), stored.Bytes.Span));

        // The directory may have been deleted while the server was running. A later read detects the missing chunks.
        if (!fileSystem.DirectoryExists(path))
        {
            fileSystem.CreateDirectory(path);
            fileSystem.SyncDirectory(Path.GetDirectoryName(path)!);
        }

        AtomicFile.Replace(fileSystem, FileOf(sequenceNr), Write, isDurable: true);

        void Write(IFile file, string _)
        {
            file.Write(header, 0);
            file.Write(stored.Bytes.Span, header.Length);
        }
    }

    /// <summary>Returns the highest stored sequence number at or below the given one, or null if there is none.</summary>
    public long? FindAtOrBelow(long sequenceNr)
    {
        if (fileSystem.FileExists(FileOf(sequenceNr)))
        {
            return sequenceNr;
        }

        if (fileSystem.DirectoryExists(path))
        {
            return SequenceNrs().Where(found => found <= sequenceNr).Select(static found => (long?)found).Max();
        }

        return null;
    }

    /// <summary>Reads a chunk and verifies its checksum.</summary>
    /// <exception cref="MalformedMessageException">The file is damaged.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public StoredObject Read(long sequenceNr)
    {
        var buffer = fileSystem.ReadPooled(FileOf(sequenceNr));
        var content = buffer.Memory;
        if (content.Length <= sizeof(uint)
            || BinaryPrimitives.ReadUInt32LittleEndian(content.Span) != Crc32C.Of(content.Span[sizeof(uint)..]))
        {
            throw new MalformedMessageException($"{FileOf(sequenceNr)} is damaged");
        }

        var reader = new WireReader(content[sizeof(uint)..]);
        return new StoredObject(reader.SignedInt(), reader.Text(), reader.Bytes()) { Buffer = buffer };
    }

    /// <summary>
    /// Deletes a chunk if it exists. The deletion is not synced, because nothing depends on its durability.
    /// </summary>
    public void Delete(long sequenceNr)
    {
        if (fileSystem.DirectoryExists(path))
        {
            fileSystem.Delete(FileOf(sequenceNr));
        }
    }

    /// <summary>Deletes temporary files left by a crash.</summary>
    public void DeleteTemporaryFiles()
    {
        foreach (var file in fileSystem.GetFiles(path, "*.new"))
        {
            fileSystem.Delete(file);
        }
    }

    /// <summary>Enumerates the sequence numbers of all stored chunks.</summary>
    public IEnumerable<long> SequenceNrs()
    {
        foreach (var file in fileSystem.GetFiles(path, "*" + Extension))
        {
            var name = Path.GetFileNameWithoutExtension(file.AsSpan());
            if (long.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out var sequenceNr))
            {
                yield return sequenceNr;
            }
        }
    }

    private string FileOf(long sequenceNr) =>
        Path.Combine(path, sequenceNr.ToString("D19", CultureInfo.InvariantCulture) + Extension);
}
