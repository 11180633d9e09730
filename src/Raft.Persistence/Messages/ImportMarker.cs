namespace Raft.Persistence.Messages;

/// <summary>
/// A reserved entity without events, whose highest sequence number is the state of the group's first import. As an entity, it
/// is part of snapshots and backups, and every release stores it. A group that 0.4.0 has imported has none.
/// </summary>
internal static class ImportMarker
{
    /// <summary>The persistence ID. Never change it or the numbers below: groups have stored them.</summary>
    public const string Entity = "akka.persistence.journal.raft/import-marker";

    private const long Unfinished = 1;
    private const long Finished = 2;

    /// <summary>Creates the marker. It changes nothing if the marker exists, so a late duplicate blocks no group.</summary>
    public static ImportEvents Begin { get; } = new(Entity, After: 0, [], Unfinished);

    /// <summary>Records that an import has finished. It changes nothing in a group without the marker.</summary>
    public static ImportEvents Finish { get; } = new(Entity, After: Unfinished, [], Finished);

    /// <summary>Returns whether the group's first import has begun, and no import has finished.</summary>
    public static bool IsUnfinished(EntityState marker, StateVersion version)
    {
        // StartImport needs an empty group, so it precedes the marker, and a run may end between the two.
        var hasOnlyStarted = version is { Changes: 1, LastPosition: > 0 and var last }
            && last == ImportRange.StartOf(ImportRange.Of(last));
        return marker.Highest == Unfinished || hasOnlyStarted;
    }
}
