using System.Buffers.Binary;
using Raft.Actors.Protocol.Serialization;

namespace Raft.Actors.StateMachine.Rows;

/// <summary>
/// An immutable key and value in one array: the key's checksum, the value's checksum, the key's length, the key, and the value.
/// </summary>
/// <remarks>
/// What a leader computes from a damaged row would reach all replicas, and they would agree. So every read verifies its row.
/// </remarks>
internal readonly struct StoredRow
{
    /// <summary>The maximum length of a key, in bytes.</summary>
    public const int MaxKeyBytes = 8 * 1024;

    private const int ValueChecksumOffset = 4;
    private const int LengthOffset = 8;
    private const int KeyOffset = 10;
    private const int TombstoneFlag = 0x8000;

    // The array's header and padding, and its share of a page.
    private const int MemoryOverhead = 40;

    private readonly byte[] _bytes;

    private StoredRow(byte[] bytes) => _bytes = bytes;

    public ReadOnlyMemory<byte> Key => _bytes.AsMemory(KeyOffset, KeyLength);

    public ReadOnlySpan<byte> KeySpan => _bytes.AsSpan(KeyOffset, KeyLength);

    public ReadOnlyMemory<byte> Value => _bytes.AsMemory(KeyOffset + KeyLength);

    /// <summary>The whole row, as snapshots store it.</summary>
    public ReadOnlyMemory<byte> Bytes => _bytes;

    /// <summary>Whether this marks the deletion of a row, in a <see cref="RowOverlay"/>.</summary>
    public bool IsTombstone => (LengthField & TombstoneFlag) != 0;

    /// <summary>The memory that the row takes in a store, in bytes.</summary>
    public int MemoryBytes => _bytes.Length + MemoryOverhead;

    private int LengthField => BinaryPrimitives.ReadUInt16LittleEndian(_bytes.AsSpan(LengthOffset));

    // A damaged length must show as a wrong checksum, and not as an index out of range.
    private int KeyLength => Math.Min(LengthField & ~TombstoneFlag, _bytes.Length - KeyOffset);

    private uint KeyChecksum => Crc32C.Of(_bytes.AsSpan(LengthOffset, sizeof(ushort) + KeyLength));

    private bool IsKeyIntact => BinaryPrimitives.ReadUInt32LittleEndian(_bytes) == KeyChecksum;

    private bool IsValueIntact =>
        BinaryPrimitives.ReadUInt32LittleEndian(_bytes.AsSpan(ValueChecksumOffset)) == Crc32C.Of(Value.Span);

    /// <exception cref="ArgumentException">The key is too long.</exception>
    public static StoredRow Of(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Create(key, value, flags: 0);

    public static StoredRow TombstoneOf(ReadOnlySpan<byte> key) => Create(key, [], TombstoneFlag);

    /// <summary>Copies a row from a snapshot.</summary>
    /// <exception cref="InvalidDataException">The bytes are not an intact row.</exception>
    public static StoredRow Parse(ReadOnlySpan<byte> bytes)
    {
        var row = new StoredRow(bytes.ToArray());
        if (bytes.Length <= KeyOffset || row.IsTombstone || !row.IsKeyIntact || !row.IsValueIntact)
        {
            throw new InvalidDataException("a row of the snapshot does not match its checksum");
        }

        return row;
    }

    public bool IsSameInstance(StoredRow other) => _bytes == other._bytes;

    public RowWrite ToWrite() => IsTombstone ? new RowWrite(Key, null) : new RowWrite(Key, Value);

    /// <summary>Returns this row if it matches its checksums.</summary>
    /// <exception cref="StateDamagedException">It does not.</exception>
    public StoredRow Verify() => IsKeyIntact && IsValueIntact ? this : throw Damaged();

    /// <exception cref="StateDamagedException">The key does not match its checksum.</exception>
    public void VerifyKey()
    {
        if (!IsKeyIntact)
        {
            throw Damaged();
        }
    }

    private static StateDamagedException Damaged() => new("a row in memory does not match its checksum");

    private static StoredRow Create(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int flags)
    {
        if (key.Length > MaxKeyBytes)
        {
            throw new ArgumentException(
                $"a key has {key.Length} bytes, but the limit is {MaxKeyBytes}; use a shorter one, such as its hash");
        }

        var bytes = new byte[KeyOffset + key.Length + value.Length];
        var row = new StoredRow(bytes);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(LengthOffset), (ushort)(key.Length | flags));
        key.CopyTo(bytes.AsSpan(KeyOffset));
        value.CopyTo(bytes.AsSpan(KeyOffset + key.Length));
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, row.KeyChecksum);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(ValueChecksumOffset), Crc32C.Of(value));
        return row;
    }
}
