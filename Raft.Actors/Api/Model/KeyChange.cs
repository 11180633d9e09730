namespace Raft;

/// <summary>A committed change to one key. The bytes are shared by all watchers and must not be modified.</summary>
/// <param name="Index">The <see cref="Command.Revision"/> of the command that made the change.</param>
/// <param name="Key">The key that changed.</param>
/// <param name="Value">The new value, or <see langword="null"/> if the key was removed.</param>
public sealed record KeyChange(long Index, ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte>? Value)
{
    /// <summary>Whether a dictionary's key was removed because its time to live had passed.</summary>
    public bool IsExpired { get; init; }

    /// <summary>The IDs of the schemas of a table's row, as a serialized history; null for other changes.</summary>
    internal byte[]? Schemas { get; init; }

    /// <summary>The approximate size in memory, in bytes.</summary>
    internal int Size => 64 + Key.Length + (Value?.Length ?? 0);

    internal KeyChange Copy() =>
        new(Index, Key.ToArray(), Value is { } value ? new ReadOnlyMemory<byte>(value.ToArray()) : Value)
        {
            IsExpired = IsExpired,
        };
}
