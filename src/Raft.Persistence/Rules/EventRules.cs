using Raft.Persistence.Messages;
using Raft.Persistence.Store;

namespace Raft.Persistence.Rules;

/// <summary>The state machine's rules for appending and deleting events.</summary>
internal static class EventRules
{
    /// <summary>Skips offsets if the term has changed. See <see cref="TermGap"/>.</summary>
    public static void EnterTerm(IEventStore store, long term)
    {
        var totals = store.Totals;
        var terms = term - Math.Max(totals.TermGap.Term, TermGap.FirstTerm);
        if (terms > 0)
        {
            var end = totals.End + (Math.Min(terms, TermGap.MaxTerms) * TermGap.OffsetsPerTerm);
            store.Totals = totals with { TermGap = new TermGap(term, new OffsetGap(totals.LastPosition, end)) };
        }
    }

    public static EventsAppended Append(IEventStore store, AppendEvents append) =>
        new(ImmutableArray.CreateRange(append.Writes, Write, store));

    public static EntityState Delete(IEventStore store, DeleteEvents delete)
    {
        var head = store.Rows.HeadOf(delete.Entity);
        if (head is not null && Math.Min(delete.To, head.Highest) is var to && to > head.DeletedTo)
        {
            var shortened = head with { DeletedTo = to, HasWritten = true };
            store.Change(head, shortened);
            return shortened.ToState();
        }

        return head.ToState();
    }

    /// <summary>
    /// Appends events with a compare-and-set on the highest sequence number, so only a writer that has seen all of the
    /// entity's events can append.
    /// </summary>
    private static WriteResult Write(EntityWrite write, IEventStore store)
    {
        var before = store.Rows.HeadOf(write.Entity);
        var highest = before?.Highest ?? 0;
        if (EntityLimits.ProblemOf(write) is not null)
        {
            return new(EntityWriteStatus.Invalid, highest);
        }

        if (EpochRules.HasEnded(store, write.Epoch))
        {
            return new(EntityWriteStatus.Outdated, highest);
        }

        if (highest != write.After)
        {
            return new(OutcomeOfEarlierAttempt(store.Rows, before, write), highest);
        }

        var head = before ?? store.NewHead(write.Entity);
        foreach (var data in write.Events)
        {
            head = store.Append(head, write.Writer, data);
        }

        if (before is { HasWritten: true })
        {
            store.Advance(before, head);
        }
        else
        {
            store.Change(before, head with { HasWritten = true });
        }

        return new(EntityWriteStatus.Stored, head.Highest);
    }

    /// <summary>
    /// Determines whether an earlier attempt of this write was stored. A writer uses each sequence number once, so the write
    /// was stored if the event with its last sequence number has the same writer.
    /// </summary>
    private static EntityWriteStatus OutcomeOfEarlierAttempt(IEventRows rows, EntityHead? head, EntityWrite write)
    {
        var last = write.Events[^1].Number;
        if (head is null || last > head.Highest)
        {
            return EntityWriteStatus.Refused;
        }

        // The event is deleted. Servers remove deleted rows at different times but must all return the same result, so do not
        // look at its row.
        if (last <= head.DeletedTo)
        {
            return EntityWriteStatus.Unknown;
        }

        return rows.Stretch(head, last - 1) is [var row, ..] && row.Data.Number == last && row.Writer == write.Writer
            ? EntityWriteStatus.Stored
            : EntityWriteStatus.Refused;
    }
}
