namespace Raft.Tests.Processes.Campaign;

/// <summary>
/// Judges a campaign's history. Versions claim an order of the writes, so no search is needed: the history is linearizable if
/// all clients agree on that order, and it never contradicts real time.
/// </summary>
internal static class HistoryJudge
{
    /// <summary>The bound of every bounded read.</summary>
    public static readonly TimeSpan MaxStaleness = TimeSpan.FromMilliseconds(300);

    public static IEnumerable<string> FindViolations(IReadOnlyCollection<CampaignEvent> history)
    {
        var writes = history.Where(static one => one.Kind == EventKind.Write).ToDictionary(static one => one.Value!);
        var observations = history.Where(static one => one is { Outcome: KnownOutcome.Done, Key: not null }).ToList();
        var applied = observations.Where(static one => one.Value is not null).ToList();
        var versions = applied.DistinctBy(static one => one.Value).ToDictionary(static one => one.Value!);

        // A write with an unknown outcome may take effect at any time after its call, but not before.
        var lateWrites = writes.Values
            .Where(write => write.Outcome == KnownOutcome.Unknown && versions.ContainsKey(write.Value!))
            .Select(write => write with { Version = versions[write.Value!].Version, Return = long.MaxValue });
        var watches = history.Where(static one => one.Kind is EventKind.WatchStart or EventKind.Change);
        return
        [
            .. applied.Select(one => CheckValue(one, writes.GetValueOrDefault(one.Value!), versions[one.Value!]))
                .OfType<string>(),
            .. versions.Values.GroupBy(static one => one.Version).Where(static same => same.Count() > 1)
                .Select(static same => $"a version was issued twice: {string.Join(" and ", same)}"),
            .. observations.Concat(lateWrites).GroupBy(static one => one.Key).SelectMany(CheckRealTime),
            .. watches.GroupBy(static one => one.Client)
                .SelectMany(watch => CheckWatch(watch, [.. versions.Values.Select(static one => one.Version).Order()])),
        ];
    }

    private static string? CheckValue(CampaignEvent seen, CampaignEvent? write, CampaignEvent firstSeen)
    {
        if (write is null || write.Key != seen.Key || write.Call > seen.Return)
        {
            return $"a value was seen that nobody had written: {seen}";
        }

        if (write.Outcome == KnownOutcome.NotDone)
        {
            return $"a refused write was applied: {write} and {seen}";
        }

        return firstSeen.Version == seen.Version ? null : $"a write has two versions: {firstSeen} and {seen}";
    }

    /// <summary>Requires each operation on a key to include every version that any client had seen before it began.</summary>
    private static IEnumerable<string> CheckRealTime(IEnumerable<CampaignEvent> ofKey)
    {
        var ended = new Queue<CampaignEvent>(ofKey.OrderBy(static one => one.Return));
        CampaignEvent? newest = null;
        foreach (var operation in ofKey.Where(static one => FreshAsOf(one) is not null).OrderBy(FreshAsOf))
        {
            while (ended.TryPeek(out var earlier) && earlier.Return < FreshAsOf(operation))
            {
                newest = newest?.Version >= earlier.Version ? newest : earlier;
                ended.Dequeue();
            }

            if (operation.Kind == EventKind.Write && operation.Version <= newest?.Version)
            {
                yield return $"a write took effect before it was sent: {operation} after {newest}";
            }
            else if (operation.Version < newest?.Version)
            {
                yield return $"a read is stale: {operation} after {newest}";
            }
        }
    }

    private static long? FreshAsOf(CampaignEvent operation) => operation.Kind switch
    {
        EventKind.StaleRead or EventKind.Change => null,
        EventKind.BoundedRead => operation.Call - (long)MaxStaleness.TotalMicroseconds,
        _ => operation.Call,
    };

    /// <summary>Requires a watch to deliver every write after its start, once and in order.</summary>
    private static IEnumerable<string> CheckWatch(IEnumerable<CampaignEvent> watch, List<long> versions)
    {
        var position = 0L;
        foreach (var delivered in watch)
        {
            var next = versions.BinarySearch(position + 1);
            next = next < 0 ? ~next : next;
            if (delivered.Kind == EventKind.Change && delivered.Version != versions.ElementAtOrDefault(next))
            {
                yield return $"a watch skipped or repeated a change: {delivered} after version {position}";
            }

            position = delivered.Version;
        }
    }
}
