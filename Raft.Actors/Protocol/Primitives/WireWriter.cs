using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Text;

namespace Raft.Actors.Protocol.Primitives;

/// <summary>
/// Writes the primitives of the wire and journal formats into a pooled buffer; <see cref="ToArray"/> copies them once into an
/// array of the exact size. (Precomputing the size would avoid that copy, but every format would need a second method that
/// agrees with the first. Copying 16 KiB takes less than a microsecond.)
/// </summary>
/// <remarks>
/// Integers are base-128 varints: the low seven bits come first, and a set high bit means that more follow. Signed integers
/// are zigzag-encoded first. Byte arrays and UTF-8 strings are prefixed with their length in bytes.
/// </remarks>
internal ref struct WireWriter
{
    private const int MaxVarint = 10;

    private byte[] _buffer;
    private int _length;

    /// <summary>Creates a writer.</summary>
    /// <param name="sizeHint">The estimated size in bytes. An underestimate costs a copy.</param>
    public WireWriter(int sizeHint)
    {
        _buffer = ArrayPool<byte>.Shared.Rent(Math.Max(sizeHint, 128));
    }

    /// <summary>The number of bytes written.</summary>
    public readonly int Length => _length;

    /// <summary>Returns the written bytes as a new array. The writer must not be used afterwards.</summary>
    public byte[] ToArray()
    {
        var result = GC.AllocateUninitializedArray<byte>(_length);
        _buffer.AsSpan(0, _length).CopyTo(result);
        ArrayPool<byte>.Shared.Return(_buffer);
        _buffer = [];
        return result;
    }

    /// <summary>
    /// Returns the written bytes and transfers ownership of the pooled buffer to the caller, which keeps large messages off
    /// the large object heap. The writer must not be used afterwards.
    /// </summary>
    public PooledBytes ToPooled()
    {
        var result = new PooledBytes(_buffer, _length);
        _buffer = [];
        return result;
    }

    /// <summary>Writes a checksum of all preceding bytes; see <see cref="WireReader.CheckedBody"/>.</summary>
    public void Checksum()
    {
        var checksum = Crc32C.Of(_buffer.AsSpan(0, _length));
        Reserve(sizeof(uint));
        BinaryPrimitives.WriteUInt32LittleEndian(_buffer.AsSpan(_length), checksum);
        _length += sizeof(uint);
    }

    public void Byte(byte value)
    {
        Reserve(1);
        _buffer[_length++] = value;
    }

    public void Bool(bool value) => Byte(value ? (byte)1 : (byte)0);

    /// <summary>Writes a non-negative integer, such as an index or a term.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is negative.</exception>
    public void Index(long value)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(value);
        Varint((ulong)value);
    }

    /// <summary>Writes a signed integer.</summary>
    public void Signed(long value) => Varint((ulong)((value << 1) ^ (value >> 63)));

    /// <summary>Writes an optional duration in ticks.</summary>
    public void Duration(TimeSpan? value)
    {
        Bool(value.HasValue);
        if (value is { } duration)
        {
            Signed(duration.Ticks);
        }
    }

    public void Bytes(ReadOnlySpan<byte> value)
    {
        Varint((ulong)value.Length);
        Raw(value);
    }

    /// <summary>Writes bytes without their length.</summary>
    public void Raw(ReadOnlySpan<byte> value)
    {
        Reserve(value.Length);
        value.CopyTo(_buffer.AsSpan(_length));
        _length += value.Length;
    }

    public void Text(string value)
    {
        var count = Encoding.UTF8.GetByteCount(value);
        Varint((ulong)count);
        Reserve(count);
        _length += Encoding.UTF8.GetBytes(value, _buffer.AsSpan(_length));
    }

    /// <summary>Writes a presence flag, followed by the string if it is not null.</summary>
    public void OptionalText(string? value)
    {
        Bool(value is not null);
        if (value is not null)
        {
            Text(value);
        }
    }

    /// <summary>Writes a 16-byte group identity, which may be unset.</summary>
    public void Group(GroupIdentity identity)
    {
        Fixed((ulong)(identity.Value >> 64));
        Fixed((ulong)identity.Value);
    }

    /// <summary>Writes an 8-byte journal identity, which may be unset.</summary>
    public void Journal(JournalIdentity identity) => Fixed(identity.Value);

    /// <summary>Writes an 8-byte hash.</summary>
    public void Hash(ulong value) => Fixed(value);

    public void Hashes(ImmutableArray<ulong> hashes)
    {
        Index(hashes.Length);
        foreach (var hash in hashes)
        {
            Hash(hash);
        }
    }

    /// <summary>Writes a server ID; an unset ID is written as the empty string.</summary>
    public void Server(ServerId id) => Text(id.Value);

    public void Payload(EncodedPayload payload)
    {
        Byte((byte)payload.Format);
        Bytes(payload.Bytes.Span);
    }

    /// <summary>Starts a length-prefixed block by reserving four bytes, which <see cref="EndBlock"/> fills in.</summary>
    public int BeginBlock()
    {
        Reserve(sizeof(int));
        _length += sizeof(int);
        return _length;
    }

    /// <summary>Ends the block started by <see cref="BeginBlock"/> and writes its length.</summary>
    public readonly void EndBlock(int start) =>
        BinaryPrimitives.WriteInt32LittleEndian(_buffer.AsSpan(start - sizeof(int)), _length - start);

    private void Fixed(ulong value)
    {
        Reserve(sizeof(ulong));
        BinaryPrimitives.WriteUInt64LittleEndian(_buffer.AsSpan(_length), value);
        _length += sizeof(ulong);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void Varint(ulong value)
    {
        Reserve(MaxVarint);
        while (value >= 0x80)
        {
            _buffer[_length++] = (byte)(value | 0x80);
            value >>= 7;
        }

        _buffer[_length++] = (byte)value;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void Reserve(int count)
    {
        if (_buffer.Length - _length < count)
        {
            Grow(count);
        }
    }

    private void Grow(int count)
    {
        var larger = ArrayPool<byte>.Shared.Rent(checked((int)Math.Max((uint)_buffer.Length * 2, (uint)_length + (uint)count)));
        _buffer.AsSpan(0, _length).CopyTo(larger);
        ArrayPool<byte>.Shared.Return(_buffer);
        _buffer = larger;
    }
}
