using Raft.Actors.Node;
using Raft.TestKit.World;

namespace Raft.Simulation.Invariants;

/// <summary>
/// The invariants for log time. Within a term, entry timestamps advance with the leader's monotonic clock, regardless of its
/// wall clock. They never decrease from one entry to the next.
/// </summary>
internal sealed partial class RaftRules
{
    // Timestamps have a resolution of one millisecond.
    private static readonly TimeSpan TimestampPrecision = TimeSpan.FromMilliseconds(2);

    private readonly Dictionary<long, (long Stamp, TimeSpan At)> _firstStamps = [];

    // A leader's log may be compacted up to its last entry.
    private readonly Dictionary<(long Index, long? Term), long> _stamps = [];

    private void CheckTimestamps(ServerId server, Incarnation incarnation, in NodeObservation? before, in NodeObservation now)
    {
        if (before is not { } old || now.Role != RaftRole.Leader)
        {
            return;
        }

        for (var index = Math.Max(old.Log.LastIndex, now.Log.BaseIndex) + 1; index <= now.Log.LastIndex; index++)
        {
            var entry = EntryOf(server, now.Log, index);
            if (entry.Term != now.Term)
            {
                continue;
            }

            _stamps[(index, entry.Term)] = entry.Timestamp;
            var clock = world.Elapsed * incarnation.ClockRate;
            if (!_firstStamps.TryGetValue(now.Term, out var first))
            {
                _firstStamps[now.Term] = first = (entry.Timestamp, clock);
                var stampBefore = index - 1 > now.Log.BaseIndex
                    ? EntryOf(server, now.Log, index - 1).Timestamp
                    : _stamps.GetValueOrDefault((index - 1, now.Log.TermAt(index - 1)));
                if (entry.Timestamp < stampBefore)
                {
                    Report(
                        $"log time: {server} gave its first entry, {index}, timestamp {entry.Timestamp}, but the previous "
                        + $"entry has {stampBefore}");
                }
            }

            var (counted, passed) = (TimeSpan.FromMilliseconds(entry.Timestamp - first.Stamp), clock - first.At);
            if ((counted - passed).Duration() > TimestampPrecision)
            {
                Report(
                    $"log time: between its first entry of term {now.Term} and entry {index}, the timestamps of {server} "
                    + $"advanced by {counted}, but its clock advanced by {passed}");
            }
        }
    }
}
