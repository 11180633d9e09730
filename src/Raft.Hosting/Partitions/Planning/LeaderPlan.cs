using Raft.Partitions.Model;

namespace Raft.Partitions.Planning;

/// <summary>
/// A proposed leadership transfer. The partition's leader decides, and transfers once the target has its entire log.
/// </summary>
internal sealed record HandOver(int Partition, string From, string To, string Reason);

/// <summary>
/// Balances leaders across servers: first off draining or slow servers, then by leader count, then by load. A plan transfers
/// each partition at most once.
/// </summary>
internal sealed class LeaderPlan
{
    // A transfer briefly stalls commands. To be worthwhile for load balancing, it must relieve the busiest server of at least
    // this fraction of its load and this many entries per second.
    private const double LeastShare = 0.2;
    private const double LeastLoad = 50;

    private readonly PartitionMap _map;
    private readonly Survey _survey;
    private readonly TimeSpan _minLeadership;
    private readonly List<Leadership> _unmoved;
    private readonly List<HandOver> _steps = [];

    // The leader count and load of each server that is eligible to lead.
    private readonly SortedDictionary<string, (int Count, double Load)> _shares = new(StringComparer.Ordinal);

    private LeaderPlan(PartitionMap map, Survey survey, TimeSpan minLeadership)
    {
        (_map, _survey, _minLeadership) = (map, survey, minLeadership);
        var used = map.Partitions.Where(partition => !map.IsUnused(partition.Id));
        _unmoved = [.. used.Select(partition => survey.LeaderOf(partition.Id)).OfType<Leadership>()];
        foreach (var server in map.Servers.Where(one => !IsEmptied(one.Id) && survey.IsUp(one.Id) && !survey.IsSlow(one.Id)))
        {
            var led = _unmoved.FindAll(leader => leader.Server == server.Id);
            _shares[server.Id] = (led.Count, led.Sum(static leader => leader.Load ?? 0));
        }
    }

    public static IReadOnlyList<HandOver> Of(PartitionMap map, Survey survey, TimeSpan minLeadership)
    {
        var plan = new LeaderPlan(map, survey, minLeadership);
        plan.EmptyUnfitServers();
        plan.EvenCounts();
        if (plan._steps.Count == 0 && plan._shares.Count > 0)
        {
            plan.EvenLoad();
        }

        return plan._steps;
    }

    private bool IsEmptied(string server) => _map.FindServer(server) is not { IsMember: true, Use: ServerUse.Full };

    private IEnumerable<string> SuccessorsOf(Leadership leader) =>
        _survey.Now - leader.Since < _minLeadership && !IsEmptied(leader.Server)
            ? []
            : _map.Find(leader.Partition)!.Wanted
                .Where(server => server != leader.Server && _shares.ContainsKey(server))
                .Where(server => _survey.CouldLead(leader.Partition, server));

    private IEnumerable<(Leadership Leader, string To)> StepsFrom(string server) =>
        _unmoved.Where(leader => leader.Server == server).SelectMany(SuccessorsOf, static (leader, to) => (leader, to));

    private void EmptyUnfitServers()
    {
        foreach (var leader in _unmoved.FindAll(leader => IsEmptied(leader.Server) || _survey.IsSlow(leader.Server)))
        {
            if (SuccessorsOf(leader).MinBy(server => _shares[server]) is { } to)
            {
                Move(leader, to, IsEmptied(leader.Server) ? "its server is being drained" : "its server is slow");
            }
        }
    }

    private void EvenCounts()
    {
        while (_shares.Keys.OrderByDescending(server => _shares[server]).Select(ChainFrom)
            .FirstOrDefault(static found => !found.IsEmpty) is { } chain)
        {
            chain.ForEach(step => Move(step.Leader, step.To, "the leader counts are uneven"));
        }
    }

    /// <summary>
    /// Finds the shortest chain of transfers to a server with at least two fewer leaders. The two servers need not share a
    /// partition.
    /// </summary>
    private ImmutableList<(Leadership Leader, string To)> ChainFrom(string first)
    {
        var chains = new Dictionary<string, ImmutableList<(Leadership, string)>> { [first] = [] };
        for (var open = new Queue<string>([first]); open.TryDequeue(out var server);)
        {
            foreach (var step in StepsFrom(server).OrderBy(step => _shares[step.To]).Where(step => !chains.ContainsKey(step.To)))
            {
                chains[step.To] = chains[server].Add(step);
                if (_shares[step.To].Count + 2 <= _shares[first].Count)
                {
                    return chains[step.To];
                }

                open.Enqueue(step.To);
            }
        }

        return [];
    }

    /// <summary>
    /// Plans the best transfer away from the busiest server, paired with a transfer back if that is needed to keep the counts
    /// even.
    /// </summary>
    private void EvenLoad()
    {
        var (busiest, most) = _shares.MaxBy(static share => share.Value.Load);
        var trades =
            from step in StepsFrom(busiest)
            from back in StepsFrom(step.To).Where(back => back.To == busiest)
                .Select(Leadership? (back) => back.Leader).Append(null)
            where back is not null || most.Count > _shares[step.To].Count
            let moved = step.Leader.Load - (back?.Load ?? 0) ?? 0
            let gain = Math.Min(moved, most.Load - _shares[step.To].Load - moved)
            where gain >= Math.Max(LeastLoad, LeastShare * most.Load)
            orderby gain descending
            select (step.Leader, step.To, Back: back);
        if (trades.FirstOrDefault() is { Leader: not null } best)
        {
            Move(best.Leader, best.To, "the load is uneven");
            if (best.Back is not null)
            {
                Move(best.Back, busiest, "the load is uneven");
            }
        }
    }

    private void Move(Leadership leader, string to, string reason)
    {
        _steps.Add(new HandOver(leader.Partition, leader.Server, to, reason));
        _unmoved.Remove(leader);
        _shares[to] = (_shares[to].Count + 1, _shares[to].Load + (leader.Load ?? 0));
        if (_shares.TryGetValue(leader.Server, out var share))
        {
            _shares[leader.Server] = (share.Count - 1, share.Load - (leader.Load ?? 0));
        }
    }
}
