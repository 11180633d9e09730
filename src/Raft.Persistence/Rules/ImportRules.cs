using Raft.Persistence.Messages;
using Raft.Persistence.Store;

namespace Raft.Persistence.Rules;

/// <summary>
/// The state machine's rules for importing an entity's events and snapshots from another journal. Imports are accepted until
/// the entity itself writes to this group.
/// </summary>
internal static class ImportRules
{
    public static EntityResult Start(IEventStore store, StartImport start, long term, long timestamp)
    {
        if (start.Range > ImportRange.Highest)
        {
            return new NotAccepted($"the range of offsets {start.Range} is above {ImportRange.Highest}");
        }

        if (store.Totals is { Entities: 0, LastPosition: 0, Changes: 0 })
        {
            var position = ImportRange.StartOf(start.Range);
            store.Totals = new Totals(0, position, Changes: 1, default(OffsetGaps).With(new OffsetGap(0, position)));

            // A lost group may have imported the same journal, and issued offsets in the same range.
            EpochRules.StartEpoch(store, new Epoch { Cause = EpochCause.Bootstrap, Timestamp = timestamp, Term = term });
        }

        return new ImportStarted(store.Totals.LastPosition);
    }

    public static EntityResult Import(IEventStore store, ImportEvents import)
    {
        if (Validate(import) is { } problem)
        {
            return new NotAccepted(problem);
        }

        var before = store.Rows.HeadOf(import.Entity);
        if (before is { HasWritten: true })
        {
            return new WrittenSinceImport(before.ImportedTo);
        }

        if ((before?.Highest ?? 0) != import.After || import.Highest == import.After)
        {
            return before.ToState();
        }

        var head = before ?? store.NewHead(import.Entity);
        foreach (var stored in import.Events)
        {
            head = store.Append(head, stored.Writer, stored.Data);
        }

        head = head with { Highest = import.Highest, ImportedTo = import.Highest };
        store.Change(before, head);
        return head.ToState();
    }

    public static EntityResult Import(IEventStore store, SaveSnapshotPart save) =>
        store.Rows.HeadOf(save.Entity) is { HasWritten: true } head
            ? new WrittenSinceImport(head.ImportedTo)
            : SnapshotRules.Save(store, save, isImport: true);

    private static string? Validate(ImportEvents import)
    {
        var problem = EntityLimits.ProblemOfEntity(import.Entity);
        var number = import.After;
        foreach (var stored in import.Events)
        {
            problem ??= stored.Entity == import.Entity ? EntityLimits.ProblemOf(stored, number) : "an event is another entity's";
            number = stored.Data.Number;
        }

        return problem ?? (import.Highest < number ? $"the highest number {import.Highest} is below {number}" : null);
    }
}
