using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Storage.Segments;

/// <summary>
/// The body of a segment record, as two buffers that are written consecutively. Concatenating them would copy every command.
/// </summary>
/// <param name="Metadata">The serialization metadata.</param>
/// <param name="Event">The serialized event.</param>
internal readonly record struct EventBody(ReadOnlyMemory<byte> Metadata, ReadOnlyMemory<byte> Event)
{
    public int Length => Metadata.Length + Event.Length;

    /// <summary>The pooled buffer that backs <see cref="Event"/>, if any.</summary>
    public PooledBytes Pooled { get; init; }
}
