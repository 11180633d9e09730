using Raft.Persistence.Messages;
using Raft.Persistence.Store;

namespace Raft.Persistence.Rules;

/// <summary>
/// The state machine's rules for saving and deleting entity snapshots. See <see cref="SnapshotChange"/> for the protocol.
/// </summary>
internal static class SnapshotRules
{
    public static EntityResult Save(IEventStore store, SaveSnapshotPart save, bool isImport = false)
    {
        if (EntityLimits.ProblemOf(save) is { } problem)
        {
            return new NotAccepted(problem);
        }

        var before = store.Rows.HeadOf(save.Entity);
        if (CheckRevision(before, save) is { } result)
        {
            return result;
        }

        if (save.Part > 0 && (before?.NextPart != save.Part || before.LastChange != save.Change))
        {
            return new RevisionOutdated(save.Revision);
        }

        var head = before ?? store.NewHead(save.Entity);
        var stamp = store.NextStamp();
        if (save.Part == 0)
        {
            head = DropUnfinished(store, head) with { Unfinished = stamp };
        }

        store.Add(new PartRow(stamp, head.Unfinished, save.Part, save.Bytes));
        head = head with { NextPart = save.Part + 1, HasWritten = !isImport };
        if (head.NextPart == save.Header.Parts)
        {
            Remove(store, head, SnapshotRange.All with { MinNumber = save.Header.Number, MaxNumber = save.Header.Number });
            store.Add(new SnapshotRow(head.Id, head.Unfinished, save.Header));
            head = head with { Unfinished = 0, NextPart = 0 };
        }

        return AdvanceRevision(store, before, head, save);
    }

    public static EntityResult Delete(IEventStore store, DeleteSnapshotRange delete)
    {
        var head = store.Rows.HeadOf(delete.Entity);
        if (CheckRevision(head, delete) is { } result)
        {
            return result;
        }

        if (head is null)
        {
            return new SnapshotsChanged(0);
        }

        Remove(store, head, delete.Range);
        return AdvanceRevision(store, head, DropUnfinished(store, head) with { HasWritten = true }, delete);
    }

    private static EntityResult? CheckRevision(EntityHead? head, SnapshotChange change)
    {
        var revision = head?.Revision ?? 0;
        if (revision == change.Revision)
        {
            return null;
        }

        if (revision - 1 == change.Revision && head?.LastChange == change.Change)
        {
            return new SnapshotsChanged(revision);
        }

        return new RevisionOutdated(revision);
    }

    private static void Remove(IEventStore store, EntityHead head, SnapshotRange range)
    {
        foreach (var row in store.Rows.Snapshots(head.Id, range.MinNumber, range.MaxNumber)
            .Where(row => range.Contains(row.Header)))
        {
            store.Remove(row);
        }
    }

    private static EntityHead DropUnfinished(IEventStore store, EntityHead head)
    {
        if (head.Unfinished != 0)
        {
            store.RemoveParts(head.Unfinished);
        }

        return head with { Unfinished = 0, NextPart = 0 };
    }

    private static SnapshotsChanged AdvanceRevision(IEventStore store, EntityHead? before, EntityHead head, SnapshotChange change)
    {
        store.Change(before, head with { Revision = head.Revision + 1, LastChange = change.Change });
        return new SnapshotsChanged(head.Revision + 1);
    }
}
