namespace Raft.Collections.StateMachine;

/// <summary>A command's operation. The numeric values are part of the command format.</summary>
internal enum KeyValueCommandKind : byte
{
    /// <summary>Sets a key's value.</summary>
    Put = 1,

    /// <summary>Removes a key.</summary>
    Delete = 2,

    /// <summary>Only evaluates a condition as part of a transaction, and changes nothing.</summary>
    Check = 3,

    /// <summary>Gives an existing key a new time to live, and changes neither its value nor its version.</summary>
    Renew = 4,
}

/// <summary>A change to one key, optionally conditional.</summary>
/// <param name="Kind">The operation.</param>
/// <param name="Key">The key to change.</param>
/// <param name="Value">The value of a put.</param>
/// <param name="Condition">The condition that the key must satisfy.</param>
internal readonly record struct KeyValueCommand(
    KeyValueCommandKind Kind,
    ReadOnlyMemory<byte> Key,
    ReadOnlyMemory<byte> Value,
    KeyValueCondition Condition)
{
    /// <summary>The <see cref="TimeToLive"/> of a put that leaves an existing key's expiry as it is.</summary>
    public const long KeepTimeToLive = -1;

    /// <summary>
    /// The time to live of a put or a renewal, in milliseconds, or <see cref="KeepTimeToLive"/>. A put with 0 makes the key
    /// permanent.
    /// </summary>
    public long TimeToLive { get; init; }

    /// <summary>
    /// Whether a put without a time says that the key is to become permanent. Only <see cref="PermanentPuts"/> encodes this.
    /// </summary>
    public bool IsPermanent { get; init; }

    /// <summary>Converts a caller's time to live to milliseconds, and rounds it up.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The time is not positive, or is longer than the limit.</exception>
    public static long ToMilliseconds(TimeSpan timeToLive)
    {
        if (timeToLive <= TimeSpan.Zero || timeToLive.TotalMilliseconds > KeyValueLimits.MaxTimeToLive)
        {
            throw new ArgumentOutOfRangeException(
                nameof(timeToLive), timeToLive,
                "A time to live must be positive, and at most 3,650 days. Leave it out for a permanent key, or remove the key.");
        }

        return (timeToLive.Ticks + TimeSpan.TicksPerMillisecond - 1) / TimeSpan.TicksPerMillisecond;
    }

    public static KeyValueCommand Renew(ReadOnlyMemory<byte> key, long timeToLive, KeyValueCondition condition = default) =>
        new(KeyValueCommandKind.Renew, key, default, condition) { TimeToLive = timeToLive };

    public static KeyValueCommand Put(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, KeyValueCondition condition = default) =>
        new(KeyValueCommandKind.Put, key, value, condition);

    public static KeyValueCommand Delete(ReadOnlyMemory<byte> key, KeyValueCondition condition = default) =>
        new(KeyValueCommandKind.Delete, key, default, condition);

    public static KeyValueCommand Check(ReadOnlyMemory<byte> key, KeyValueCondition condition) =>
        new(KeyValueCommandKind.Check, key, default, condition);

    /// <summary>Returns a put that keeps the key's time, or else makes it permanent. An added key has none to keep.</summary>
    public KeyValueCommand WithExpiryChoice(bool keepsTime) => keepsTime && Condition.Kind != ConditionKind.Absent
        ? this with { TimeToLive = KeepTimeToLive }
        : this with { IsPermanent = true };

    public bool Equals(KeyValueCommand other) =>
        Kind == other.Kind
        && Condition == other.Condition
        && TimeToLive == other.TimeToLive
        && IsPermanent == other.IsPermanent
        && Key.Span.SequenceEqual(other.Key.Span)
        && Value.Span.SequenceEqual(other.Value.Span);

    public override int GetHashCode() => HashCode.Combine(Kind, Condition, Key.Length, Value.Length);
}
