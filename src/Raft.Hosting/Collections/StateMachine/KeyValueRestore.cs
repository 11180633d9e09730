using System.Buffers.Binary;

namespace Raft.Collections.StateMachine;

/// <summary>
/// Rebuilds and validates the key-value store's entries from the blocks of a <see cref="KeyValueSnapshot"/>.
/// </summary>
/// <param name="complete">
/// Installs the new state: the entries, the total size of their keys and values, and the quota.
/// </param>
internal sealed class KeyValueRestore(Action<ImmutableSortedSet<KeyValueEntry>.Builder, long, long> complete)
    : IStateMachineRestore
{
    private readonly ImmutableSortedSet<KeyValueEntry>.Builder _entries = ImmutableSortedSet.CreateBuilder(KeyOrder.Instance);
    private long _bytes;
    private long? _expected;
    private long _quota;
    private KeyValueEntry? _last;

    /// <inheritdoc />
    public void Add(ReadOnlyMemory<byte> block)
    {
        if (_expected is null)
        {
            (_expected, _quota) = ReadHeader(block.Span);
            return;
        }

        while (!block.IsEmpty)
        {
            block = block[ReadEntry(block.Span)..];
        }
    }

    /// <inheritdoc />
    public void Check()
    {
        if (_entries.Count != _expected)
        {
            throw new InvalidDataException(
                $"the key-value store's snapshot has {_entries.Count} entries, but its header says "
                + $"{_expected?.ToString() ?? "nothing, because it is missing"}");
        }
    }

    /// <inheritdoc />
    public void Complete()
    {
        Check();

        // Freeze the tree now, which visits every new node. Otherwise the next TakeSnapshot would do so while commands wait.
        _ = _entries.ToImmutable();
        complete(_entries, _bytes, _quota);
    }

    /// <inheritdoc />
    public void Dispose()
    {
        // There is nothing to release: the entries are garbage-collected.
    }

    private static (long Count, long Quota) ReadHeader(ReadOnlySpan<byte> block)
    {
        if (block.Length != KeyValueSnapshot.HeaderBytes
            || !block[..3].SequenceEqual(KeyValueSnapshot.Magic)
            || block[3] != KeyValueSnapshot.FormatVersion)
        {
            throw new InvalidDataException(
                $"these bytes begin with {Convert.ToHexString(block[..Math.Min(4, block.Length)])} "
                + $"and are not a snapshot of the key-value store in format {KeyValueSnapshot.FormatVersion}");
        }

        var quota = BinaryPrimitives.ReadInt64LittleEndian(block[12..]);
        return quota <= 0
            ? throw new InvalidDataException($"the key-value store's snapshot has the invalid quota {quota}")
            : (BinaryPrimitives.ReadInt64LittleEndian(block[4..]), quota);
    }

    /// <summary>Reads the entry at the start of a block, and returns its encoded length.</summary>
    private int ReadEntry(ReadOnlySpan<byte> block)
    {
        if (block.Length < KeyValueSnapshot.EntryHeaderBytes)
        {
            throw Truncated();
        }

        var version = BinaryPrimitives.ReadInt64LittleEndian(block);
        var keyLength = BinaryPrimitives.ReadInt32LittleEndian(block[8..]);
        var valueLength = BinaryPrimitives.ReadInt32LittleEndian(block[12..]);
        if (version <= 0
            || keyLength is < 1 or > KeyValueLimits.MaxKeyBytes
            || valueLength is < 0 or > KeyValueLimits.MaxValueBytes)
        {
            throw new InvalidDataException(
                $"entry {_entries.Count} of the key-value store's snapshot is invalid: version {version}, key length "
                + $"{keyLength}, value length {valueLength}");
        }

        var body = block[KeyValueSnapshot.EntryHeaderBytes..];
        if (body.Length < keyLength + valueLength)
        {
            throw Truncated();
        }

        var entry = new KeyValueEntry(body[..keyLength].ToArray(), body.Slice(keyLength, valueLength).ToArray(), version);
        if (_last is not null && KeyOrder.Instance.Compare(_last, entry) >= 0)
        {
            throw new InvalidDataException($"entry {_entries.Count} of the key-value store's snapshot is out of order");
        }

        _entries.Add(entry);
        _bytes += keyLength + valueLength;
        _last = entry;
        return KeyValueSnapshot.EntryHeaderBytes + keyLength + valueLength;
    }

    private InvalidDataException Truncated() => new($"entry {_entries.Count} of the key-value store's snapshot is truncated");
}
