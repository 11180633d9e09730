using System.Globalization;

namespace Raft.Tests.Processes;

/// <summary>
/// A resource protected by fencing tokens. It accepts a write unless it has seen a higher token, and records the interval in
/// which each writer believed that it held its lease. A write is a line <c>write LEASE TOKEN WRITER TIME</c>, where the time
/// is from the machine's monotonic clock.
/// </summary>
internal sealed class FencedLedger
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, long> _highest = [];
    private readonly Dictionary<Grant, (long From, long To)> _heldIntervals = [];

    /// <summary>The number of writes rejected because an earlier write had a higher token.</summary>
    public int Refused { get; private set; }

    /// <summary>The total number of writes.</summary>
    public int Writes { get; private set; }

    /// <summary>The number of lease grants under which at least one write was made.</summary>
    public int Grants => _heldIntervals.Count;

    /// <summary>Records a process's output line if it describes a write, and returns whether it does.</summary>
    public bool TryRecord(string line)
    {
        if (line.Split(' ') is not ["write", var lease, var token, var writer, var time])
        {
            return false;
        }

        var grant = new Grant(lease, long.Parse(token, CultureInfo.InvariantCulture), writer);
        var at = long.Parse(time, CultureInfo.InvariantCulture);
        lock (_lock)
        {
            Writes++;
            if (grant.Token < _highest.GetValueOrDefault(lease))
            {
                Refused++;
            }
            else
            {
                _highest[lease] = grant.Token;
            }

            var (from, to) = _heldIntervals.GetValueOrDefault(grant, (at, at));
            _heldIntervals[grant] = (Math.Min(from, at), Math.Max(to, at));
        }

        return true;
    }

    /// <summary>Counts the leases that a writer believed it held at or after the given time.</summary>
    public int CountSince(long time)
    {
        lock (_lock)
        {
            return _heldIntervals
                .Where(interval => interval.Value.To >= time)
                .Select(static interval => interval.Key.Lease)
                .Distinct()
                .Count();
        }
    }

    /// <summary>
    /// Returns the pairs of grants of the same lease that violate mutual exclusion or token order: both writers believed that
    /// they held the lease at the same time, or the later grant's token is not higher.
    /// </summary>
    public IReadOnlyList<string> Violations()
    {
        lock (_lock)
        {
            return
            [
                .. _heldIntervals
                    .GroupBy(static interval => interval.Key.Lease)
                    .SelectMany(static grants => ViolationsOf([.. grants])),
            ];
        }
    }

    private static IEnumerable<string> ViolationsOf(KeyValuePair<Grant, (long From, long To)>[] grants)
    {
        Array.Sort(grants, static (earlier, other) => earlier.Value.From.CompareTo(other.Value.From));
        return grants.Zip(grants.Skip(1), static (earlier, next) =>
                earlier.Value.To < next.Value.From && earlier.Key.Token < next.Key.Token ? null : $"{earlier} and {next}")
            .OfType<string>();
    }

    /// <summary>One grant of a lease.</summary>
    private sealed record Grant(string Lease, long Token, string Writer);
}
