using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage.Snapshots;

/// <summary>Splits a snapshot's content into fixed-size chunks, and tracks its length and checksum.</summary>
internal sealed class ChunkPacker(long number, int chunkBytes)
{
    private ChunkBuffer? _buffer;
    private int _length;
    private uint _checksum;

    /// <summary>The number of bytes added so far.</summary>
    public long Bytes { get; private set; }

    /// <summary>The number of chunks that <see cref="TakeChunk"/> has returned so far.</summary>
    public int Chunks { get; private set; }

    public long Number => number;

    /// <summary>Whether the current chunk is full and must be taken before more bytes are added.</summary>
    public bool IsFull => _length == chunkBytes;

    /// <summary>Whether the current chunk contains any bytes.</summary>
    public bool HasBufferedBytes => _length > 0;

    /// <summary>Adds as many bytes as fit into the current chunk, and returns their count.</summary>
    public int Add(ReadOnlySpan<byte> bytes)
    {
        var count = Math.Min(bytes.Length, chunkBytes - _length);
        if (_buffer is null || _buffer.Memory.Length < _length + count)
        {
            // Grow the first chunk on demand: many states are small, and a full-size buffer would be allocated on the large
            // object heap.
            var size = Chunks > 0 ? chunkBytes : (int)Math.Min(chunkBytes, 2L * (_length + count));
            var larger = ChunkBuffer.Rent(size);
            _buffer?.Memory[.._length].CopyTo(larger.Memory);
            _buffer?.Dispose();
            _buffer = larger;
        }

        bytes[..count].CopyTo(_buffer.Memory.Span[_length..]);
        _checksum = Crc32C.Continue(_checksum, bytes[..count]);
        _length += count;
        Bytes += count;
        return count;
    }

    /// <summary>
    /// Returns the current chunk, which is full or the last one, and starts a new one. The chunk owns its buffer.
    /// </summary>
    public SnapshotChunk TakeChunk()
    {
        var chunk = new SnapshotChunk(number, ++Chunks, _buffer!.Memory[.._length]) { Buffer = _buffer };
        _buffer = null;
        _length = 0;
        return chunk;
    }

    /// <summary>Returns the descriptor of the snapshot that was packed.</summary>
    public StoredSnapshot Describe(long index, long term, Configuration configuration, long configurationIndex, long timestamp)
    {
        var content = new SnapshotDescriptor(index, term, configuration, configurationIndex, Bytes, _checksum);
        return new(content with { Timestamp = timestamp }, number, Chunks, chunkBytes);
    }
}
