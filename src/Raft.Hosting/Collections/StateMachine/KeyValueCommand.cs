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
    public static KeyValueCommand Put(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, KeyValueCondition condition = default) =>
        new(KeyValueCommandKind.Put, key, value, condition);

    public static KeyValueCommand Delete(ReadOnlyMemory<byte> key, KeyValueCondition condition = default) =>
        new(KeyValueCommandKind.Delete, key, default, condition);

    public static KeyValueCommand Check(ReadOnlyMemory<byte> key, KeyValueCondition condition) =>
        new(KeyValueCommandKind.Check, key, default, condition);

    public bool Equals(KeyValueCommand other) =>
        Kind == other.Kind
        && Condition == other.Condition
        && Key.Span.SequenceEqual(other.Key.Span)
        && Value.Span.SequenceEqual(other.Value.Span);

    public override int GetHashCode() => HashCode.Combine(Kind, Condition, Key.Length, Value.Length);
}
