using Raft.Persistence.Messages;
using Raft.Persistence.Store;

namespace Raft.Persistence.Rules;

/// <summary>The state machine's rules for epochs, which begin with a new group, a restore or a forced recovery.</summary>
internal static class EpochRules
{
    /// <summary>Returns whether a command's <see cref="EntityEpoch"/> is not the current one.</summary>
    public static bool HasEnded(IEventStore store, long epoch) => epoch != EntityEpoch.Any && epoch != store.Totals.Gaps.End;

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
