using System.Buffers.Binary;
using Raft.Actors.Protocol.Stored;

namespace Raft.Collections.StateMachine;

/// <summary>
/// Rebuilds and validates the key-value store's entries from the blocks of a <see cref="KeyValueSnapshot"/>.
/// </summary>
/// <param name="complete">Installs the new state.</param>
internal sealed class KeyValueRestore(Action<KeyValueRestore> complete) : IStateMachineRestore
{
    // Leaves room to count on.
    private const long MaxTime = long.MaxValue / 4 * 3;
    private const long MaxOrigin = long.MaxValue / 16;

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

    private static TimeBounds ReadBounds(ReadOnlySpan<byte> bytes) =>
        new(BinaryPrimitives.ReadInt64LittleEndian(bytes), BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]));

    private static bool IsValid(ClockOrigin? origin) => origin is null
        or { Outages: >= 0 and <= MaxOrigin, OfWrites: { Earliest: >= -MaxOrigin, Latest: <= MaxOrigin } }
        and { Current: { Earliest: >= -MaxOrigin, Latest: <= MaxOrigin } };

    private void ReadHeader(ReadOnlySpan<byte> block)
    {
        var isKeyStore = block.Length > 3 && block.StartsWith(KeyValueSnapshot.Magic);
        if (isKeyStore && block[3] > StoredFormats.Keys.Newest)
        {
            throw new InvalidDataException(StoredFormats.Keys.DescribeRefusal(block[3]));
        }

        var hasOrigin = isKeyStore && block[3] >= StoredFormats.Keys.WrittenAt(GroupLevel.RealTimeExpiry);
        if (!isKeyStore || !StoredFormats.Keys.IsReadable(block[3]) || block.Length != KeyValueSnapshot.HeaderBytes(hasOrigin))
        {
            throw new InvalidDataException(
                $"these bytes begin with {Convert.ToHexString(block[..Math.Min(4, block.Length)])} and are not a snapshot of the "
                + $"key-value store in format {StoredFormats.Keys.Oldest} to {StoredFormats.Keys.Newest}");
        }

        Quota = BinaryPrimitives.ReadInt64LittleEndian(block[12..]);
        if (Quota <= 0)
        {
            throw new InvalidDataException($"the key-value store's snapshot has the invalid quota {Quota}");
        }

        Clock = new(BinaryPrimitives.ReadInt64LittleEndian(block[20..]), BinaryPrimitives.ReadInt64LittleEndian(block[28..]))
        {
            Origin = hasOrigin
                ? new(BinaryPrimitives.ReadInt64LittleEndian(block[36..]), ReadBounds(block[44..]), ReadBounds(block[60..]))
                : null,
        };
        if (Clock is not { Now: >= 0 and <= MaxTime, LogTime: >= 0 } || !IsValid(Clock.Origin))
        {
            throw new InvalidDataException($"the key-value store's snapshot has an invalid clock: {Clock}");
        }

        _expected = BinaryPrimitives.ReadInt64LittleEndian(block[4..]);
    }

    /// <summary>Reads the entry at the start of a block, and returns its encoded length.</summary>
    private int ReadEntry(ReadOnlySpan<byte> block)
    {
        var headerBytes = KeyValueSnapshot.EntryHeaderBytes(hasOrigin: Clock.Origin is not null);
        if (block.Length < headerBytes)
        {
            throw Truncated();
        }

        var version = BinaryPrimitives.ReadInt64LittleEndian(block);
        var keyLength = BinaryPrimitives.ReadInt32LittleEndian(block[8..]);
        var valueLength = BinaryPrimitives.ReadInt32LittleEndian(block[12..]);
        var expiresAt = BinaryPrimitives.ReadInt64LittleEndian(block[16..]);
        var kind = Clock.Origin is null ? ExpiryKind.LogTime : (ExpiryKind)block[24];
        if (version <= 0
            || kind > ExpiryKind.Undated
            || expiresAt < 0
            || expiresAt > Clock.TimeOf(kind) + KeyValueLimits.MaxTimeToLive
            || keyLength is < 1 or > KeyValueLimits.MaxKeyBytes
            || valueLength is < 0 or > KeyValueLimits.MaxValueBytes)
        {
            throw new InvalidDataException(
                $"entry {Entries.Count} of the key-value store's snapshot is invalid: version {version}, key length "
                + $"{keyLength}, value length {valueLength}, expiry {expiresAt}");
        }

        var body = block[headerBytes..];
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
            var expiring = new ExpiringEntry(entry.Key, entry.Value, version, expiresAt, kind);
            Expiry.Add(expiring);
            entry = expiring;
        }

        Entries.Add(entry);
        Bytes += keyLength + valueLength;
        _last = entry;
        return headerBytes + keyLength + valueLength;
    }

    private InvalidDataException Truncated() => new($"entry {Entries.Count} of the key-value store's snapshot is truncated");
}
