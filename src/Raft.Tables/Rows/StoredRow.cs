using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Raft.Actors.Protocol.Primitives;
using Raft.Tables.Formats;

namespace Raft.Tables.Rows;

/// <summary>
/// A key and a value: the key's checksum, the value's checksum, the key's length, the key, and the value. Outside of a
/// <see cref="MemoryRowStore"/>, a row never changes.
/// </summary>
/// <remarks>
/// What a leader computes from a damaged row would reach all replicas, and they would agree. So every read verifies its row.
/// </remarks>
internal readonly struct StoredRow(byte[] array, int offset, int length)
{
    /// <summary>The maximum length of a key, in bytes.</summary>
    public const int MaxKeyBytes = 8 * 1024;

    private const int ValueChecksumOffset = 4;
    private const int LengthOffset = 8;
    private const int KeyOffset = 10;
    private const int TombstoneFlag = 0x8000;

    // The row's entry in the tree, and its padding.
    private const int MemoryOverhead = 40;

    private readonly byte[] _array = array;
    private readonly int _offset = offset;

    private StoredRow(byte[] bytes)
        : this(bytes, 0, bytes.Length)
    {
    }

    public ReadOnlyMemory<byte> Key => Bytes.Slice(KeyOffset, KeyLength);

    public ReadOnlySpan<byte> KeySpan
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get => new(_array, _offset + KeyOffset, KeyLength);
    }

    public ReadOnlyMemory<byte> Value => Bytes[(KeyOffset + KeyLength)..];

    /// <summary>The whole row, as snapshots store it.</summary>
    public ReadOnlyMemory<byte> Bytes => new(_array, _offset, length);

    public int Length => length;

    /// <summary>Whether this marks the deletion of a row, in a <see cref="RowOverlay"/>.</summary>
    public bool IsTombstone => (LengthField & TombstoneFlag) != 0;

    /// <summary>The memory that the row takes in a store, in bytes.</summary>
    public int MemoryBytes => length + MemoryOverhead;

    private ReadOnlySpan<byte> Span
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get => new(_array, _offset, length);
    }

    private int LengthField
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get => BinaryPrimitives.ReadUInt16LittleEndian(Span[LengthOffset..]);
    }

    // A damaged length must show as a wrong checksum, and not as an index out of range.
    private int KeyLength
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get => Math.Min(LengthField & ~TombstoneFlag, length - KeyOffset);
    }

    /// <exception cref="ArgumentException">The key is too long.</exception>
    public static StoredRow Of(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Create(key, value, flags: 0);

    public static StoredRow TombstoneOf(ReadOnlySpan<byte> key) => Create(key, [], TombstoneFlag);

    /// <summary>Copies a row from a snapshot.</summary>
    /// <exception cref="InvalidDataException">The bytes are not an intact row.</exception>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static StoredRow Parse(ReadOnlySpan<byte> bytes)
    {
        var row = new StoredRow(bytes.ToArray());
        if (bytes.Length <= KeyOffset || row.IsTombstone || !row.IsKeyIntact() || !row.IsValueIntact())
        {
            throw new InvalidDataException("a row of the snapshot does not match its checksum");
        }

        return row;
    }

    /// <exception cref="ArgumentException">A key of this length is too long.</exception>
    public static void RequireKeyLength(int bytes)
    {
        if (bytes > MaxKeyBytes)
        {
            throw new ArgumentException(
                $"a key has {bytes} bytes, but the limit is {MaxKeyBytes}; use a shorter one, such as its hash");
        }
    }

    public bool IsSameInstance(StoredRow other) => _array == other._array && _offset == other._offset;

    public bool HasSameBytes(StoredRow other) => Span.SequenceEqual(other.Span);

    public StoredRow Copy() => new(Span.ToArray());

    /// <summary>Returns a copy of which only the key can be read.</summary>
    public StoredRow ToSeparator() => new(Span[..(KeyOffset + KeyLength)].ToArray());

    /// <summary>Overwrites the cell of a packed row, which must be large enough, and returns the copy.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public StoredRow CopyOver(StoredRow packed)
    {
        Span.CopyTo(packed._array.AsSpan(packed._offset));
        return new StoredRow(packed._array, packed._offset, length);
    }

    /// <summary>Copies the row into an array that holds several, and returns the copy.</summary>
    public StoredRow CopyTo(byte[] rows, int position)
    {
        Span.CopyTo(rows.AsSpan(position));
        return new StoredRow(rows, position, length);
    }

    public RowWrite ToWrite() => IsTombstone ? new RowWrite(Key, null) : new RowWrite(Key, Value);

    /// <summary>Returns this row if it matches its checksums.</summary>
    /// <exception cref="StateDamagedException">It does not.</exception>
    public StoredRow Verify() => IsKeyIntact() && IsValueIntact() ? this : throw Damaged();

    /// <summary>Returns this row, whose key is already verified, if its value matches its checksum.</summary>
    /// <exception cref="StateDamagedException">It does not.</exception>
    public StoredRow VerifyValue() => IsValueIntact() ? this : throw Damaged();

    /// <summary>Returns the key if it matches its checksum.</summary>
    /// <exception cref="StateDamagedException">It does not.</exception>
    public ReadOnlySpan<byte> VerifyKey() => IsKeyIntact() ? KeySpan : throw Damaged();

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private uint ComputeKeyChecksum() => Crc32C.Of(Span.Slice(LengthOffset, sizeof(ushort) + KeyLength));

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private bool IsKeyIntact() => BinaryPrimitives.ReadUInt32LittleEndian(Span) == ComputeKeyChecksum();

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private bool IsValueIntact() =>
        BinaryPrimitives.ReadUInt32LittleEndian(Span[ValueChecksumOffset..]) == Crc32C.Of(Span[(KeyOffset + KeyLength)..]);

    private static StateDamagedException Damaged() => new("a row in memory does not match its checksum");

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static StoredRow Create(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int flags)
    {
        RequireKeyLength(key.Length);
        var bytes = new byte[KeyOffset + key.Length + value.Length];
        var row = new StoredRow(bytes);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(LengthOffset), (ushort)(key.Length | flags));
        key.CopyTo(bytes.AsSpan(KeyOffset));
        value.CopyTo(bytes.AsSpan(KeyOffset + key.Length));
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, row.ComputeKeyChecksum());
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(ValueChecksumOffset), Crc32C.Of(value));
        return row;
    }
}
