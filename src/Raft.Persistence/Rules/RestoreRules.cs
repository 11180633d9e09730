using Raft.Persistence.Messages;
using Raft.Persistence.Store;

namespace Raft.Persistence.Rules;

/// <summary>
/// The state machine's rules for restoring a backup into an empty group. See <see cref="RestoreItems"/> for the protocol.
/// </summary>
internal static class RestoreRules
{
    /// <summary>
    /// The result of all non-restore requests while a restore is in progress, so that an entity cannot recover from an
    /// incomplete history.
    /// </summary>
    public static readonly NotAccepted Unfinished =
        new("a backup is being restored into this group; wait for its end, or run the restore again if it was interrupted");

    // The highest event position that a backup may contain. It leaves room for the positions of events appended after the
    // restore.
    private const long MaxPosition = long.MaxValue / 2;

    public static EntityResult Restore(IEventStore store, RestoreItems items, long term, long timestamp)
    {
        var totals = store.Totals;
        var isEmpty = totals with { Gaps = default, TermGap = default } == default;
        if (items.Backup == Guid.Empty || (!isEmpty && totals.Backup != items.Backup))
        {
            return new NotAccepted($"the group has {totals.Entities} entities that are not of this backup; take a new group");
        }

        var isComplete = !isEmpty && !totals.IsRestoring;
        if (isComplete || totals.RestoredItems != items.After)
        {
            return new RestoreProgress(totals.RestoredItems, isComplete);
        }

        if ((ValidateEntities(items) ?? ValidateEvents(store.Rows, items) ?? ValidateParts(store.Rows, items)) is { } problem)
        {
            return new NotAccepted(problem);
        }

        // A new group's first epoch has skipped all earlier offsets, but the backup's events keep theirs.
        store.Totals = totals with { Gaps = default, TermGap = new TermGap(term, default) };
        StoreItems(store, items);
        store.Totals = store.Totals with
        {
            LastPosition = Math.Max(store.Totals.LastPosition, items.EndPosition),
            Changes = store.Totals.Changes + 1,
            Backup = items.Backup,
            RestoredItems = items.After + items.Count,
            IsRestoring = items.EndPosition < 0,
        };
        if (items.IsImport)
        {
            store.Totals = store.Totals with { Gaps = items.Gaps.With(new OffsetGap(0, store.Totals.LastPosition)) };

            // A lost group may have imported the same journal, and issued offsets in the same range.
            StartEpoch(store, new Epoch { Cause = EpochCause.Bootstrap, Timestamp = timestamp, Term = term });
        }
        else if (!store.Totals.IsRestoring)
        {
            store.Totals = store.Totals with { Gaps = items.Gaps };
            StartEpoch(store, new Epoch { Cause = EpochCause.Restore, Timestamp = timestamp, Term = term });
        }

        return new RestoreProgress(store.Totals.RestoredItems, !store.Totals.IsRestoring);
    }

    /// <summary>Skips the offsets that the lost history may have issued.</summary>
    public static void StartEpoch(IEventStore store, Epoch epoch)
    {
        var totals = store.Totals;
        var gaps = totals.Gaps;

        // If the survivor led a term that never committed, the lost servers may have issued the offsets that it skipped.
        if (totals.TermGap.Offsets != default)
        {
            gaps = gaps.With(totals.TermGap.Offsets);
        }

        store.Totals = totals with { Gaps = gaps.With(epoch, totals.LastPosition), TermGap = new TermGap(epoch.Term, default) };
    }

    private static void StoreItems(IEventStore store, RestoreItems items)
    {
        foreach (var entity in items.Entities)
        {
            var before = store.Rows.HeadOf(entity.Entity);
            var head = before ?? store.NewHead(entity.Entity) with { DeletedTo = entity.DeletedTo, HasWritten = true };
            store.Change(before, head with { Highest = Math.Max(head.Highest, entity.Highest) });
        }

        foreach (var stored in items.Events)
        {
            store.Totals = store.Totals with { LastPosition = stored.Position - 1 };
            var before = store.Rows.HeadOf(stored.Entity)!;
            store.Advance(before, store.Append(before, stored.Writer, stored.Data));
        }

        foreach (var part in items.Parts)
        {
            SnapshotRules.Save(store, part with { Change = items.Backup, Revision = store.Rows.HeadOf(part.Entity)!.Revision });
        }
    }

    private static string? ValidateEntities(RestoreItems items) =>
        items.Count > Math.Max(items.Entities.Length, Math.Max(items.Events.Length, items.Parts.Length))
            ? "the items are of several kinds"
            : items.Entities
                .Select(static entity => entity.DeletedTo > entity.Highest
                    ? $"events are deleted up to {entity.DeletedTo}, beyond the highest number {entity.Highest}"
                    : EntityLimits.ProblemOfEntity(entity.Entity))
                .FirstOrDefault(static problem => problem is not null);

    private static string? ValidateEvents(IEventRows rows, RestoreItems items)
    {
        var numbers = new Dictionary<string, long>();
        var position = rows.Totals.LastPosition;
        foreach (var stored in items.Events)
        {
            var highest = numbers.TryGetValue(stored.Entity, out var number) ? number : rows.HeadOf(stored.Entity)?.Highest;
            var problem = highest is null ? $"the event at {stored.Position} has an unknown entity"
                : stored.Position <= position ? $"the position {stored.Position} follows {position}; positions must rise"
                : EntityLimits.ProblemOf(stored, highest.Value);
            if (problem is not null)
            {
                return problem;
            }

            (numbers[stored.Entity], position) = (stored.Data.Number, stored.Position);
        }

        var end = Math.Max(items.EndPosition, items.Gaps.End);
        return Math.Max(position, end) > MaxPosition ? $"a position is above {MaxPosition}" : null;
    }

    private static string? ValidateParts(IEventRows rows, RestoreItems items)
    {
        var nextParts = new Dictionary<string, int>();
        foreach (var part in items.Parts)
        {
            var expected = nextParts.TryGetValue(part.Entity, out var next) ? next : rows.HeadOf(part.Entity)?.NextPart;
            if ((part.Part == expected ? EntityLimits.ProblemOf(part) : $"part {part.Part} is out of its order") is { } problem)
            {
                return problem;
            }

            nextParts[part.Entity] = (part.Part + 1) % part.Header.Parts;
        }

        return null;
    }
}
