namespace Raft.Simulation.Product;

/// <summary>A restore or a forced recovery, and what the documentation promises that it keeps of each key.</summary>
internal sealed class Rewind(TimeSpan start, Dictionary<KeyHistory, long[]> kept)
{
    public TimeSpan Start => start;

    public TimeSpan End { get; set; } = TimeSpan.MaxValue;

    public Dictionary<KeyHistory, long[]> Kept => kept;

    /// <summary>The backup's lists, once a restore has succeeded. Of the earlier writes, exactly these remain.</summary>
    public Dictionary<KeyHistory, long[]>? Restored { get; set; }

    public bool Overlaps(TimeSpan from, TimeSpan to) => Start <= to && End >= from;
}

/// <summary>
/// The model of one key. Every workload appends unique numbers to a list, so each result, replica and backup shows the key's
/// whole history (as in Jepsen's Elle), and must continue everything that was seen before it was requested.
/// </summary>
internal sealed class KeyHistory(SimulatedCluster cluster, string name, IReadOnlyList<Rewind> rewinds)
{
    private readonly List<Observation> _observations = [];
    private readonly Dictionary<long, TimeSpan> _refusals = [];

    // When each write was first seen. A write that was reported as not done is removed.
    private readonly Dictionary<long, TimeSpan> _writes = [];

    public string Name => name;

    /// <summary>The writes that have succeeded, each with the time at which it was requested.</summary>
    public List<(long Write, TimeSpan Start)> Acknowledged { get; } = [];

    /// <summary>Runs a write of a new number, which returns the resulting list, or null if it had no effect.</summary>
    public async Task AppendAsync(Func<long, Task<long[]?>> append)
    {
        var start = cluster.Now;
        var write = cluster.NextNumber();
        _writes[write] = TimeSpan.MaxValue;
        try
        {
            if (await append(write) is { } list)
            {
                Observe(list, start, "a write");
                Acknowledged.Add((write, start));
            }
        }
        catch (Exception failure) when (SimulatedCluster.OutcomeOf(failure) == RaftOutcome.NotDone)
        {
            Refuse(write);
            throw;
        }
    }

    /// <summary>Records that a write was reported as not done.</summary>
    public void Refuse(long write)
    {
        if (_writes.Remove(write, out var seenAt) && seenAt <= cluster.Now)
        {
            cluster.Report($"a write that was applied is reported as not done; {write} of {name}");
        }
    }

    /// <summary>Records a write that was applied without effect, because its condition failed.</summary>
    public void Conflict(long write)
    {
        _refusals[write] = cluster.Now;
        Refuse(write);
    }

    /// <summary>Judges a list that the key had at some time between the start and now.</summary>
    public void Observe(long[] list, TimeSpan start, string source)
    {
        // A forced recovery commits the survivor's whole log, including an attempt whose retry failed in the lost history.
        foreach (var write in list.Where(IsRefusalRewound))
        {
            _writes.TryAdd(write, TimeSpan.MaxValue);
        }

        var seen = new Observation(list, start, cluster.Now, source);
        if (FindViolation(seen) is { } violation)
        {
            cluster.Report($"{source} {violation}; {name}: {seen}");
            return;
        }

        _observations.Add(seen);
        foreach (var write in list.Where(write => _writes[write] > seen.End))
        {
            _writes[write] = seen.End;
        }
    }

    /// <summary>Records that a restore has reported success.</summary>
    public void Require(long[] list) => _observations.Add(new Observation(list, cluster.Now, cluster.Now, "a restore"));

    private bool IsRefusalRewound(long write) =>
        _refusals.TryGetValue(write, out var at) && rewinds.Any(rewind => rewind.End >= at);

    private string? FindViolation(Observation seen)
    {
        if (seen.List.Distinct().Count() < seen.List.Length)
        {
            return "has a write that was applied twice";
        }

        if (!seen.List.All(_writes.ContainsKey))
        {
            return "has a write that was never sent, or was reported as not done";
        }

        if (rewinds is [.., { Restored: { } restored } restore] && restore.End < seen.Start
            && seen.List.Skip(restored[this].Length).Any(write => _writes[write] < restore.Start))
        {
            return "has a write that a successful restore has erased";
        }

        var lost = _observations.FindLast(
            earlier => seen.List.AsSpan().CommonPrefixLength(earlier.List) < CountRequired(earlier, seen));
        return lost is null ? null : $"lacks an acknowledged write; {lost}";
    }

    private int CountRequired(Observation earlier, Observation later)
    {
        // Of two concurrent observations, either may be the shorter one.
        var isConcurrent = earlier.End > later.Start;
        var required = isConcurrent ? Math.Min(earlier.List.Length, later.List.Length) : earlier.List.Length;
        foreach (var rewind in rewinds)
        {
            if (isConcurrent && rewind.Overlaps(later.Start, later.End))
            {
                return 0;
            }

            if (rewind.Overlaps(earlier.Start, later.End))
            {
                required = Math.Min(required, earlier.List.AsSpan().CommonPrefixLength(rewind.Kept[this]));
            }
        }

        return required;
    }

    private sealed record Observation(long[] List, TimeSpan Start, TimeSpan End, string Source)
    {
        public override string ToString() => $"{Source} saw {List.Length} writes [… {string.Join(' ', List.TakeLast(6))}] "
            + FormattableString.Invariant($"from {Start.TotalSeconds:F3} to {End.TotalSeconds:F3} s");
    }
}
