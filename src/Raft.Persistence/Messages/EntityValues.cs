namespace Raft.Persistence.Messages;

/// <summary>A serialized event. The payload is opaque to servers.</summary>
/// <param name="Number">The sequence number within the entity, starting at 1. There may be gaps.</param>
/// <param name="Timestamp">The time of the write by the writer's clock, in UTC ticks.</param>
/// <param name="Serializer">The ID of the Akka serializer.</param>
/// <param name="SerializerManifest">The serializer's manifest, or empty.</param>
/// <param name="AdapterManifest">The event adapter's manifest, or empty.</param>
/// <param name="Payload">The serialized event.</param>
/// <param name="Tags">The event's tags; never a default array.</param>
internal sealed record EventData(
    long Number,
    long Timestamp,
    int Serializer,
    string SerializerManifest,
    string AdapterManifest,
    ReadOnlyMemory<byte> Payload,
    ImmutableArray<string> Tags)
{
    /// <summary>An upper bound on the encoded size, in bytes.</summary>
    public int Size
    {
        get
        {
            var size = 32 + Payload.Length + EntityLimits.SizeOf(SerializerManifest) + EntityLimits.SizeOf(AdapterManifest);
            foreach (var tag in Tags)
            {
                size += EntityLimits.SizeOf(tag);
            }

            return size;
        }
    }
}

/// <summary>An event with its global position in the group.</summary>
/// <param name="Position">The position in log order, starting at 1. It is the same on every server and never changes.</param>
/// <param name="Entity">The persistence ID.</param>
/// <param name="Writer">The ID of the incarnation that wrote the event.</param>
/// <param name="Data">The event.</param>
internal sealed record StoredEvent(long Position, string Entity, string Writer, EventData Data)
{
    /// <summary>An upper bound on the encoded size, in bytes.</summary>
    public int Size => 9 + EntityLimits.SizeOf(Entity) + EntityLimits.SizeOf(Writer) + Data.Size;
}

/// <summary>An atomic write of one entity's events. A writer has at most one write in flight.</summary>
/// <param name="Entity">The persistence ID.</param>
/// <param name="Writer">The ID of the incarnation: Akka's <c>WriterGuid</c>.</param>
/// <param name="After">The highest sequence number that the writer knows to be stored; 0 for none.</param>
/// <param name="Events">At least one event, with increasing sequence numbers above <paramref name="After"/>.</param>
internal sealed record EntityWrite(string Entity, string Writer, long After, ImmutableArray<EventData> Events)
{
    /// <inheritdoc cref="EntityEpoch" />
    public long Epoch { get; init; }

    /// <summary>An upper bound on the encoded size, in bytes.</summary>
    public int Size
    {
        get
        {
            var size = SizeWithoutEvents(Entity, Writer);
            foreach (var data in Events)
            {
                size = checked(size + data.Size);
            }

            return size;
        }
    }

    /// <summary>Returns an upper bound on a write's encoded size without its events, in bytes.</summary>
    public static int SizeWithoutEvents(string entity, string writer) =>
        23 + EntityLimits.SizeOf(entity) + EntityLimits.SizeOf(writer);
}

/// <summary>The metadata of an entity's snapshot.</summary>
/// <param name="Number">The sequence number, starting at 0. An entity has at most one snapshot per sequence number.</param>
/// <param name="Timestamp">The time at which the snapshot was taken, in UTC ticks.</param>
/// <param name="Serializer">The ID of the Akka serializer.</param>
/// <param name="Manifest">The serializer's manifest, or empty.</param>
/// <param name="Parts">The number of parts; at least 1.</param>
internal sealed record SnapshotHeader(long Number, long Timestamp, int Serializer, string Manifest, int Parts);

/// <summary>Akka's snapshot selection criteria. All bounds are inclusive, and timestamps are UTC ticks.</summary>
internal sealed record SnapshotRange(long MinNumber, long MaxNumber, long MinTimestamp, long MaxTimestamp)
{
    public static readonly SnapshotRange All = new(0, long.MaxValue, long.MinValue, long.MaxValue);

    public bool Contains(SnapshotHeader header) =>
        header.Number >= MinNumber && header.Number <= MaxNumber
        && header.Timestamp >= MinTimestamp && header.Timestamp <= MaxTimestamp;
}
