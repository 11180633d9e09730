using Raft.Collections;

namespace Raft.Simulation.Product;

/// <summary>
/// Increments one key from two processes. Between two rewinds, each sum is new, and none counts a call twice, or one that was
/// not done.
/// </summary>
internal sealed class KeyCounter(DictionaryService service, IReadOnlyList<RaftClient> clients)
{
    // No steps of the clocks add up to this.
    private static readonly TimeSpan TimeToLive = TimeSpan.FromDays(365);

    private readonly List<(long Sum, TimeSpan Start, TimeSpan End)> _sums = [];
    private long _mayBeApplied;

    private SimulatedCluster Cluster => service.Cluster;

    public void Start()
    {
        foreach (var client in clients)
        {
            Cluster.Spawn(() => IncrementRepeatedlyAsync(new ReplicatedDictionary<string, long>(client, "counters")));
        }
    }

    private async Task IncrementRepeatedlyAsync(ReplicatedDictionary<string, long> counters)
    {
        while (!Cluster.IsHealed)
        {
            await Cluster.DelayAsync(TimeSpan.FromSeconds(0.5));
            if (Cluster.Library.AreIncrementsSupported)
            {
                await service.TryCallAsync(() => IncrementAsync(counters));
            }
        }
    }

    private async Task IncrementAsync(ReplicatedDictionary<string, long> counters)
    {
        var start = Cluster.Now;
        _mayBeApplied++;
        try
        {
            Record(await counters.IncrementAsync("visits", 1, TimeToLive), start);
        }
        catch (RaftRequestException failed) when (failed.Outcome == RaftOutcome.NotDone)
        {
            _mayBeApplied--;
            throw;
        }
    }

    private void Record(long sum, TimeSpan start)
    {
        Cluster.Coverage.Add("key incremented");
        var rewoundAt = service.Rewinds.Count == 0 ? TimeSpan.MinValue : service.Rewinds.Max(static rewind => rewind.End);
        var comparable = _sums.Where(one => one.Start > rewoundAt && start > rewoundAt);
        if (comparable.Any(one => one.Sum == sum || (one.Sum > sum && one.End <= start)))
        {
            Cluster.Report($"an increment was lost; the sum {sum} is not new");
        }
        else if (sum > _mayBeApplied)
        {
            Cluster.Report($"an increment was applied twice; the sum is {sum} after {_mayBeApplied} calls");
        }
        else if (start > rewoundAt && !Cluster.Library.HasSeen(service.Group, GroupLevel.ExactExpiry))
        {
            Cluster.Report($"a new command was applied below its level; {service.Group}");
        }

        _sums.Add((sum, start, Cluster.Now));
    }
}
