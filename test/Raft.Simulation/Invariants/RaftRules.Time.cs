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

    // The entry from which each term's timestamps are measured, and the time that the next one may add at once.
    private readonly Dictionary<long, (long Stamp, TimeSpan Clock, TimeSpan? Unrecorded)> _origins = [];

    // A leader's log may be compacted up to its last entry.
    private readonly Dictionary<(long Index, long? Term), (long Stamp, TimeSpan At)> _stamps = [];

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

            _stamps[(index, entry.Term)] = (entry.Timestamp, world.Elapsed);
            var clock = world.Elapsed * incarnation.ClockRate;
            if (!_origins.TryGetValue(now.Term, out var origin))
            {
                var previous = _stamps.GetValueOrDefault((index - 1, now.Log.TermAt(index - 1)));
                _origins[now.Term] = (entry.Timestamp, clock, (world.Elapsed - previous.At) * incarnation.ClockRate);
                var stampBefore = index - 1 > now.Log.BaseIndex ? EntryOf(server, now.Log, index - 1).Timestamp : previous.Stamp;
                if (entry.Timestamp < stampBefore)
                {
                    Report(
                        $"log time: {server} gave its first entry, {index}, timestamp {entry.Timestamp}, but the previous "
                        + $"entry has {stampBefore}");
                }

                continue;
            }

            // The second entry of a term may add the time between the previous term's last entry and the first.
            var counted = TimeSpan.FromMilliseconds(entry.Timestamp - origin.Stamp);
            var passed = clock - origin.Clock;
            if (passed - counted > TimestampPrecision || counted - passed > TimestampPrecision + (origin.Unrecorded ?? default))
            {
                Report(
                    $"log time: between an earlier entry of term {now.Term} and entry {index}, the timestamps of {server} "
                    + $"advanced by {counted}, but its clock advanced by {passed}");
            }

            if (origin.Unrecorded is not null)
            {
                _origins[now.Term] = (entry.Timestamp, clock, Unrecorded: null);
            }
        }
    }
}
