namespace Raft.Hosting.Entities;

/// <summary>
/// Shows operators the entities of Raft.Persistence, on which the endpoints do not depend. It deserializes no payload. Each call
/// does a limited amount of work, so a page may be empty although its cursor continues the list.
/// </summary>
/// <remarks>All methods throw <see cref="RaftRequestException"/> if the group is unavailable or refuses the cursor.</remarks>
internal interface IEntityInspector
{
    /// <summary>Lists entities in the order of their first write.</summary>
    Task<InspectedPage<EntityInfo>> ListAsync(EntityFilter filter, long? cursor, int limit, CancellationToken cancellationToken);

    /// <summary>Lists events in the order of their offsets.</summary>
    Task<InspectedPage<EventInfo>> ReadEventsAsync(
        EntityFilter filter, long? cursor, int limit, CancellationToken cancellationToken);

    /// <summary>Lists an entity's snapshots, the newest first.</summary>
    Task<InspectedPage<EntitySnapshotInfo>> ReadSnapshotsAsync(
        string entity, long? cursor, int limit, CancellationToken cancellationToken);

    /// <summary>Returns whether an entity has ever stored an event or a snapshot.</summary>
    Task<bool> ExistsAsync(string entity, CancellationToken cancellationToken);
}

/// <summary>Selects entities or events.</summary>
/// <param name="Entity">The persistence ID whose events are wanted; null for all.</param>
/// <param name="Match">A text that the ID, a tag, a manifest or the JSON payload must contain, in any case; null for all.</param>
internal sealed record EntityFilter(string? Entity, string? Match)
{
    public bool Includes(string entity) => HasMatch(entity);

    public bool Includes(EventInfo stored) => (Entity is null || stored.Entity == Entity)
        && (HasMatch(stored.Entity) || HasMatch(stored.Manifest) || HasMatch(stored.AdapterManifest) || HasMatch(stored.Payload)
            || stored.Tags.Any(HasMatch));

    private bool HasMatch(string? text) =>
        Match is null || (text is not null && text.Contains(Match, StringComparison.OrdinalIgnoreCase));
}

/// <summary>A page, and the cursor of the next one; null at the end.</summary>
internal sealed record InspectedPage<T>(IReadOnlyList<T> Items, long? Cursor);

/// <summary>An entity, its highest sequence number, and the number up to which it has deleted its events.</summary>
internal sealed record EntityInfo(string Entity, long Highest, long DeletedTo);

/// <summary>A stored event.</summary>
/// <param name="Entity">The persistence ID.</param>
/// <param name="Number">The sequence number.</param>
/// <param name="Offset">The offset in queries.</param>
/// <param name="Time">The time by the writer's clock; null if the timestamp is not in ticks.</param>
/// <param name="Tags">The tags.</param>
/// <param name="Serializer">The ID of the Akka serializer.</param>
/// <param name="Manifest">The serializer's manifest, or empty.</param>
/// <param name="AdapterManifest">The event adapter's manifest, or empty.</param>
/// <param name="Bytes">The size of the payload.</param>
/// <param name="Payload">The payload as text; null unless it is JSON.</param>
internal sealed record EventInfo(
    string Entity, long Number, long Offset, DateTimeOffset? Time, IReadOnlyList<string> Tags, int Serializer, string Manifest,
    string AdapterManifest, int Bytes, string? Payload);

/// <summary>An entity's snapshot.</summary>
/// <param name="Entity">The persistence ID.</param>
/// <param name="Number">The sequence number of the last event that it includes.</param>
/// <param name="Time">The time by the writer's clock; null if the timestamp is not in ticks.</param>
/// <param name="Serializer">The ID of the Akka serializer.</param>
/// <param name="Manifest">The serializer's manifest, or empty.</param>
/// <param name="Parts">The number of parts in which it is stored.</param>
/// <param name="Payload">The payload as text; null unless it is JSON, and has only one part.</param>
internal sealed record EntitySnapshotInfo(
    string Entity, long Number, DateTimeOffset? Time, int Serializer, string Manifest, int Parts, string? Payload);
