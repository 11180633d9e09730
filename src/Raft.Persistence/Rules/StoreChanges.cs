using Raft.Persistence.Messages;
using Raft.Persistence.Store;

namespace Raft.Persistence.Rules;

/// <summary>The steps that all rules share. They give out ids, positions and stamps.</summary>
internal static class StoreChanges
{
    /// <summary>The head of an entity that is about to be stored for the first time.</summary>
    public static EntityHead NewHead(this IEventStore store, string name)
    {
        store.Totals = store.Totals with { Entities = store.Totals.Entities + 1 };
        return new EntityHead(store.Totals.Entities, name);
    }

    public static long NextStamp(this IEventStore store) =>
        (store.Totals = store.Totals with { Changes = store.Totals.Changes + 1 }).Changes;

    /// <summary>Stores a head with a new stamp, by which transfers find it.</summary>
    public static void Change(this IEventStore store, EntityHead? before, EntityHead head) =>
        store.Put(before, head with { Changed = store.NextStamp() });

    /// <summary>Stores an event at the next position. The caller stores the head that it returns.</summary>
    public static EntityHead Append(this IEventStore store, EntityHead head, string writer, EventData data)
    {
        var position = store.Totals.LastPosition + 1;
        var weight = head.Stretch + EventRow.WeightOf(data);
        var stretch = weight < EventRow.StretchWeight ? weight : 0;
        store.Add(new EventRow(position, head.Last, head.Id, stretch, writer, data));
        store.Totals = store.Totals with { LastPosition = position };
        return head with { Last = position, Highest = data.Number, Stretch = stretch };
    }

    public static EntityState ToState(this EntityHead? head) =>
        head is null ? new(0, 0, 0) : new(head.Highest, head.DeletedTo, head.Revision);
}
