using Raft.Persistence.Store;

namespace Raft.Persistence.Rules;

/// <summary>The state machine's rules for epochs, which begin with a new group, a restore or a forced recovery.</summary>
internal static class EpochRules
{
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
}
