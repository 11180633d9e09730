using System.Buffers.Binary;

namespace Raft.Collections.StateMachine;

/// <summary>
/// Rebuilds and validates the key-value store's entries from the blocks of a <see cref="KeyValueSnapshot"/>.
/// </summary>
/// <param name="complete">Installs the new state.</param>
internal sealed class KeyValueRestore(Action<KeyValueRestore> complete) : IStateMachineRestore
{
    // Leaves room to count on.
    private const long MaxTime = long.MaxValue / 4 * 3;

    private long? _expected;
    private KeyValueEntry? _last;

    public ImmutableSortedSet<KeyValueEntry>.Builder Entries { get; } = ImmutableSortedSet.CreateBuilder(KeyOrder.Instance);

    public KeyExpiry Expiry { get; } = new();

    /// <summary>The total size of the keys and values.</summary>
    public long Bytes { get; private set; }

    public long Quota { get; private set; }

    public KeyClock Clock { get; private set; }

    /// <inheritdoc />
    public void Add(ReadOnlyMemory<byte> block)
    {
        if (_expected is null)
        {
            ReadHeader(block.Span);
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
        if (Entries.Count != _expected)
        {
            throw new InvalidDataException(
                $"the key-value store's snapshot has {Entries.Count} entries, but its header says "
                + $"{_expected?.ToString() ?? "nothing, because it is missing"}");
        }
    }

    /// <inheritdoc />
    public void Complete()
    {
        Check();

        // Freeze the tree now, which visits every new node. Otherwise the next TakeSnapshot would do so while commands wait.
        _ = Entries.ToImmutable();
        complete(this);
    }

    /// <inheritdoc />
    public void Dispose()
    {
        // There is nothing to release: the entries are garbage-collected.
    }

    private void ReadHeader(ReadOnlySpan<byte> block)
    {
        if (block.Length != KeyValueSnapshot.HeaderBytes
            || !block[..3].SequenceEqual(KeyValueSnapshot.Magic)
            || block[3] != KeyValueSnapshot.FormatVersion)
        {
            throw new InvalidDataException(
                $"these bytes begin with {Convert.ToHexString(block[..Math.Min(4, block.Length)])} "
                + $"and are not a snapshot of the key-value store in format {KeyValueSnapshot.FormatVersion}");
        }

        Quota = BinaryPrimitives.ReadInt64LittleEndian(block[12..]);
        if (Quota <= 0)
        {
            throw new InvalidDataException($"the key-value store's snapshot has the invalid quota {Quota}");
        }

        Clock = new(BinaryPrimitives.ReadInt64LittleEndian(block[20..]), BinaryPrimitives.ReadInt64LittleEndian(block[28..]));
        if (Clock is not { Now: >= 0 and <= MaxTime, LogTime: >= 0 })
        {
            throw new InvalidDataException($"the key-value store's snapshot has an invalid clock: {Clock}");
        }

        _expected = BinaryPrimitives.ReadInt64LittleEndian(block[4..]);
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
        var expiresAt = BinaryPrimitives.ReadInt64LittleEndian(block[16..]);
        if (version <= 0
            || expiresAt < 0
            || expiresAt > Clock.Now + KeyValueLimits.MaxTimeToLive
            || keyLength is < 1 or > KeyValueLimits.MaxKeyBytes
            || valueLength is < 0 or > KeyValueLimits.MaxValueBytes)
        {
            throw new InvalidDataException(
                $"entry {Entries.Count} of the key-value store's snapshot is invalid: version {version}, key length "
                + $"{keyLength}, value length {valueLength}, expiry {expiresAt}");
        }

        var body = block[KeyValueSnapshot.EntryHeaderBytes..];
        if (body.Length < keyLength + valueLength)
        {
            throw Truncated();
        }

        var entry = new KeyValueEntry(body[..keyLength].ToArray(), body.Slice(keyLength, valueLength).ToArray(), version);
        if (_last is not null && KeyOrder.Instance.Compare(_last, entry) >= 0)
        {
            throw new InvalidDataException($"entry {Entries.Count} of the key-value store's snapshot is out of order");
        }

        if (expiresAt > 0)
        {
            var expiring = new ExpiringEntry(entry.Key, entry.Value, version, expiresAt);
            Expiry.Add(expiring);
            entry = expiring;
        }

        Entries.Add(entry);
        Bytes += keyLength + valueLength;
        _last = entry;
        return KeyValueSnapshot.EntryHeaderBytes + keyLength + valueLength;
    }

    private InvalidDataException Truncated() => new($"entry {Entries.Count} of the key-value store's snapshot is truncated");
}
