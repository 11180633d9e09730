namespace Raft.Collections.StateMachine;

/// <summary>A key with its value and version. It is immutable, so that snapshots can share it with the live state.</summary>
/// <param name="Key">The key.</param>
/// <param name="Value">The value.</param>
/// <param name="Version">The revision of the command that wrote the value.</param>
internal record KeyValueEntry(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, long Version)
{
    /// <summary>The size of the key and the value, in bytes.</summary>
    public long Size => Key.Length + (long)Value.Length;

    /// <summary>The key's expiry; null if it is permanent.</summary>
    public (long At, ExpiryKind Kind)? Expiry => this is ExpiringEntry expiring ? (expiring.ExpiresAt, expiring.Kind) : null;

    public static KeyValueEntry Create(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, long version, (long At, ExpiryKind Kind)? expiry) =>
        expiry is var (at, kind) ? new ExpiringEntry(key, value, version, at, kind) : new KeyValueEntry(key, value, version);

    /// <summary>Creates a placeholder entry for looking up a key.</summary>
    public static KeyValueEntry Probe(ReadOnlyMemory<byte> key) => new(key, default, 0);

    /// <summary>Returns the entry with a version that is not below the given one.</summary>
    public KeyValueEntry AtLeast(long version) => Version < version ? this with { Version = version } : this;

    public bool IsOverdue(in KeyClock clock) => this is ExpiringEntry expiring && clock.TimeLeftOf(expiring) < 0;
}

/// <summary>An entry with a time to live. It is a type of its own, so that a permanent key takes no memory for it.</summary>
/// <param name="Key">The key.</param>
/// <param name="Value">The value.</param>
/// <param name="Version">The revision of the command that wrote the value.</param>
/// <param name="ExpiresAt">The last millisecond of the key's life, by the <see cref="KeyClock"/>.</param>
/// <param name="Kind">Which of that clock's times counts.</param>
internal sealed record ExpiringEntry(
    ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, long Version, long ExpiresAt, ExpiryKind Kind = ExpiryKind.LogTime)
    : KeyValueEntry(Key, Value, Version);

/// <summary>Orders entries by the bytes of their keys, so that each replica iterates in the same order.</summary>
internal sealed class KeyOrder : IComparer<KeyValueEntry>
{
    public static readonly KeyOrder Instance = new();

    public int Compare(KeyValueEntry? x, KeyValueEntry? y) => x!.Key.Span.SequenceCompareTo(y!.Key.Span);
}
