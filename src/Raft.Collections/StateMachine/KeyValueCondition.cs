namespace Raft.Collections.StateMachine;

/// <summary>The kind of a command's condition. The numeric values are part of the command format.</summary>
internal enum ConditionKind : byte
{
    /// <summary>No condition.</summary>
    None = 0,

    /// <summary>The key must not exist.</summary>
    Absent = 1,

    /// <summary>The key must exist.</summary>
    Present = 2,

    /// <summary>The key must exist with a given version.</summary>
    Version = 3,

    /// <summary>The key must exist with a given value.</summary>
    Value = 4,
}

/// <summary>The condition under which a command changes a key. It turns a put or delete into a compare-and-set.</summary>
/// <param name="Kind">The kind of condition.</param>
/// <param name="Version">The expected version, for <see cref="ConditionKind.Version"/>.</param>
/// <param name="Value">The expected value, for <see cref="ConditionKind.Value"/>.</param>
internal readonly record struct KeyValueCondition(ConditionKind Kind, long Version = 0, ReadOnlyMemory<byte> Value = default)
{
    public static readonly KeyValueCondition None = new(ConditionKind.None);

    public static readonly KeyValueCondition Absent = new(ConditionKind.Absent);

    public static readonly KeyValueCondition Present = new(ConditionKind.Present);

    public static KeyValueCondition VersionIs(long version) => new(ConditionKind.Version, Version: version);

    /// <summary>
    /// Converts a dictionary's expected version to a condition: null means no condition, and 0 means that the key must not
    /// exist.
    /// </summary>
    public static KeyValueCondition Of(long? version) => version switch
    {
        null => None,
        0 => Absent,
        _ => VersionIs(version.Value),
    };

    public static KeyValueCondition ValueIs(ReadOnlyMemory<byte> value) => new(ConditionKind.Value, Value: value);

    /// <summary>Evaluates the condition against a key's current entry, which is null if the key does not exist.</summary>
    public bool IsSatisfiedBy(KeyValueEntry? current) => Kind switch
    {
        ConditionKind.None => true,
        ConditionKind.Absent => current is null,
        ConditionKind.Present => current is not null,
        ConditionKind.Version => current is not null && current.Version == Version,
        ConditionKind.Value => current is not null && current.Value.Span.SequenceEqual(Value.Span),
        _ => false,
    };

    public bool Equals(KeyValueCondition other) =>
        Kind == other.Kind && Version == other.Version && Value.Span.SequenceEqual(other.Value.Span);

    public override int GetHashCode() => HashCode.Combine(Kind, Version, Value.Length);
}
