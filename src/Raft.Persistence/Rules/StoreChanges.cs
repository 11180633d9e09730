using Raft.Persistence.Messages;
using Raft.Persistence.Store;

namespace Raft.Persistence.Rules;

/// <summary>
/// Store operations shared by all state machine rules. They assign entity IDs, event positions and change stamps (the serial
/// numbers of all changes other than appended events).
/// </summary>
internal static class StoreChanges
{
    /// <summary>Creates the metadata record of a new entity and assigns it the next numeric ID.</summary>
    public static EntityHead NewHead(this IEventStore store, string name)
    {
        store.Totals = store.Totals with { Entities = store.Totals.Entities + 1 };
        return new EntityHead(store.Totals.Entities, name);
    }

    public static long NextStamp(this IEventStore store) =>
        (store.Totals = store.Totals with { Changes = store.Totals.Changes + 1 }).Changes;

    /// <summary>
    /// Stores an entity's metadata with the next change stamp, so that incremental state transfers include it.
    /// </summary>
    public static void Change(this IEventStore store, EntityHead? before, EntityHead head) =>
        store.Put(before, head with { Changed = store.NextStamp() });

    /// <summary>
    /// Stores an event at the next position, and returns the entity's updated metadata, which the caller must store.
    /// </summary>
    public static EntityHead Append(this IEventStore store, EntityHead head, string writer, EventData data)
    {
        var position = store.Totals.End + 1;
        var weight = head.Stretch + EventRow.WeightOf(data);
        var stretch = weight < EventRow.StretchWeight ? weight : 0;
        store.Add(new EventRow(position, head.Last, head.Id, stretch, writer, data));
        store.Totals = store.Totals with { LastPosition = position };
        return head with { Last = position, Highest = data.Number, Stretch = stretch };
    }

    public static EntityState ToState(this EntityHead? head) =>
        head is null ? new(0, 0, 0) : new(head.Highest, head.DeletedTo, head.Revision);
}
