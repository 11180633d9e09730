namespace Raft.Collections.StateMachine;

/// <summary>The keys of a <see cref="KeyValueStateMachine"/>, and the part of the quota that they use.</summary>
/// <remarks>
/// The entries form an immutable sorted set, so a change takes O(log n) time and all replicas iterate in the same order. A
/// snapshot shares the current set; later changes copy the affected nodes instead of modifying them.
/// <para>A parameter <c>now</c> is the clock by which overdue keys are absent. It is null below
/// <see cref="GroupLevel.ExactExpiry"/>, where a key exists until it has been deleted.</para>
/// </remarks>
internal sealed class KeyStore(ImmutableSortedSet<KeyValueEntry>.Builder entries, KeyExpiry expiry, long bytes)
{
    private long _bytes = bytes;

    public KeyStore()
        : this(ImmutableSortedSet.CreateBuilder(KeyOrder.Instance), new KeyExpiry(), 0)
    {
    }

    public KeyExpiry Expiry => expiry;

    /// <summary>
    /// The lowest version that any key shows. Rewriting the entries instead would need memory that a restore has not checked.
    /// </summary>
    public long MinVersion { get; set; }

    public ImmutableSortedSet<KeyValueEntry> ToImmutable() => entries.ToImmutable();

    public KeyValueList List(KeyClock? now) => new(entries.ToImmutable(), MinVersion, now);

    public KeyValueEntry? Find(ReadOnlyMemory<byte> key, KeyClock? now)
    {
        if (!entries.TryGetValue(KeyValueEntry.Probe(key), out var found) || found.Version <= 0)
        {
            return null;
        }

        return now is { } time && found.IsOverdue(time) ? null : found.AtLeast(MinVersion);
    }

    /// <summary>Returns the number of keys, the size of the keys and values, and the bytes that count toward the quota.</summary>
    public (long Keys, long Bytes, long UsedBytes) Measure(KeyClock? now)
    {
        var overdue = now is { } time ? expiry.MeasureOverdue(time) : default;
        var keys = entries.Count - overdue.Keys;
        var bytes = _bytes - overdue.Bytes;
        var overhead = (keys * KeyValueQuota.EntryOverhead) + ((expiry.Count - overdue.Keys) * KeyValueQuota.ExpiryOverhead);
        return (keys, bytes, bytes + overhead);
    }

    public void Add(KeyValueEntry entry)
    {
        entries.Add(entry);
        _bytes += entry.Size;
        if (entry is ExpiringEntry expiring)
        {
            expiry.Add(expiring);
        }
    }

    public void Remove(KeyValueEntry entry)
    {
        entries.Remove(entry);
        _bytes -= entry.Size;
        if (entry is ExpiringEntry expiring)
        {
            expiry.Remove(expiring);
        }
    }
}
