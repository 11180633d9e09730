namespace Raft.Persistence.Messages;

/// <summary>An event as a server knows it. No server looks into the payload.</summary>
/// <param name="Number">Its sequence number within its entity, from 1 on. Numbers may have holes.</param>
/// <param name="Timestamp">When it was written, in ticks (UTC), by the writer's clock.</param>
/// <param name="Serializer">The id of Akka's serializer.</param>
/// <param name="SerializerManifest">The serializer's manifest, or empty.</param>
/// <param name="AdapterManifest">The event adapter's manifest, or empty.</param>
/// <param name="Payload">What the serializer wrote.</param>
/// <param name="Tags">Its tags; never the default.</param>
internal sealed record EventData(
    long Number,
    long Timestamp,
    int Serializer,
    string SerializerManifest,
    string AdapterManifest,
    ReadOnlyMemory<byte> Payload,
    ImmutableArray<string> Tags)
{
    /// <summary>It takes at most this many bytes in a message.</summary>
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

/// <summary>An event at its place among all events of the group.</summary>
/// <param name="Position">From 1 on, in the order of the log; the same on each server, for ever.</param>
/// <param name="Entity">The persistence id.</param>
/// <param name="Writer">The incarnation that wrote it.</param>
/// <param name="Data">The event.</param>
internal sealed record StoredEvent(long Position, string Entity, string Writer, EventData Data)
{
    /// <summary>It takes at most this many bytes in a message.</summary>
    public int Size => 9 + EntityLimits.SizeOf(Entity) + EntityLimits.SizeOf(Writer) + Data.Size;
}

/// <summary>Events of one entity: all are stored, or none. A writer has one write under way at a time.</summary>
/// <param name="Entity">The persistence id.</param>
/// <param name="Writer">The incarnation: Akka's <c>WriterGuid</c>.</param>
/// <param name="After">The highest number that the writer knows to be stored; 0 for none.</param>
/// <param name="Events">At least one, with rising numbers above <paramref name="After"/>.</param>
internal sealed record EntityWrite(string Entity, string Writer, long After, ImmutableArray<EventData> Events)
{
    /// <summary>It takes at most this many bytes in a command.</summary>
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

    /// <summary>A write takes at most this many bytes beside its events.</summary>
    public static int SizeWithoutEvents(string entity, string writer) =>
        14 + EntityLimits.SizeOf(entity) + EntityLimits.SizeOf(writer);
}

/// <summary>All about an entity's snapshot but its bytes.</summary>
/// <param name="Number">The sequence number, from 0 on. An entity has at most one snapshot per number.</param>
/// <param name="Timestamp">When it was taken, in ticks (UTC).</param>
/// <param name="Serializer">The id of Akka's serializer.</param>
/// <param name="Manifest">The serializer's manifest, or empty.</param>
/// <param name="Parts">How many parts its bytes have; at least 1.</param>
internal sealed record SnapshotHeader(long Number, long Timestamp, int Serializer, string Manifest, int Parts);

/// <summary>Akka's criteria for snapshots. All bounds are included; timestamps are ticks (UTC).</summary>
internal sealed record SnapshotRange(long MinNumber, long MaxNumber, long MinTimestamp, long MaxTimestamp)
{
    public static readonly SnapshotRange All = new(0, long.MaxValue, long.MinValue, long.MaxValue);

    public bool Holds(SnapshotHeader header) =>
        header.Number >= MinNumber && header.Number <= MaxNumber
        && header.Timestamp >= MinTimestamp && header.Timestamp <= MaxTimestamp;
}
