namespace Raft.Partitions.Planning;

/// <summary>
/// A proposed leadership transfer for a partition. The current leader carries it out once the target has replicated the whole
/// log.
/// </summary>
internal sealed record PlannedTransfer(int Partition, string From, string To, string Reason);

/// <summary>
/// Plans leadership transfers. It first moves leaders off draining or slow servers, then evens out the leader counts, and
/// then the load. A plan transfers each partition at most once.
/// </summary>
internal sealed class LeaderPlan
{
    // A transfer briefly stalls commands. To be worthwhile for load balancing, it must relieve the busiest server of at least
    // this fraction of its load and this many entries per second.
    private const double MinLoadFraction = 0.2;
    private const double MinLoadGain = 50;

    private readonly PartitionMap _map;
    private readonly Survey _survey;
    private readonly TimeSpan _minLeadership;
    private readonly List<Leadership> _unmoved;
    private readonly List<PlannedTransfer> _steps = [];

    // The leader count and load of each server that is eligible to lead.
    private readonly SortedDictionary<string, (int Count, double Load)> _serverLoads = new(StringComparer.Ordinal);

    private LeaderPlan(PartitionMap map, Survey survey, TimeSpan minLeadership)
    {
        _map = map;
        _survey = survey;
        _minLeadership = minLeadership;
        var used = map.Partitions.Where(partition => !map.IsUnused(partition.Id));
        _unmoved = [.. used.Select(partition => survey.LeaderOf(partition.Id)).OfType<Leadership>()];
        foreach (var server in map.Servers.Where(one => !IsDraining(one.Id) && survey.IsUp(one.Id) && !survey.IsSlow(one.Id)))
        {
            var led = _unmoved.FindAll(leader => leader.Server == server.Id);
            _serverLoads[server.Id] = (led.Count, led.Sum(static leader => leader.Load ?? 0));
        }
    }

    public static IReadOnlyList<PlannedTransfer> Of(PartitionMap map, Survey survey, TimeSpan minLeadership)
    {
        var plan = new LeaderPlan(map, survey, minLeadership);
        plan.DrainUnfitServers();
        plan.BalanceCounts();
        if (plan._steps.Count == 0 && plan._serverLoads.Count > 0)
        {
            plan.BalanceLoad();
        }

        return plan._steps;
    }

    // A release that cannot read one partition must not lead another, which may only lack such rows so far.
    private bool IsDraining(string server) =>
        _map.FindServer(server) is not { IsMember: true, Use: ServerUse.Full } || _survey.HasReleaseConflict(server);

    private IEnumerable<string> TransferTargetsOf(Leadership leader) =>
        _survey.Now - leader.Since < _minLeadership && !IsDraining(leader.Server)
            ? []
            : _map.Find(leader.Partition)!.Wanted
                .Where(server => server != leader.Server && _serverLoads.ContainsKey(server))
                .Where(server => IsDraining(leader.Server) || !_survey.IsSlowerThanLeader(leader.Partition, server))
                .Where(server => _survey.CouldLead(leader.Partition, server));

    private IEnumerable<(Leadership Leader, string To)> StepsFrom(string server) =>
        _unmoved.Where(leader => leader.Server == server).SelectMany(TransferTargetsOf, static (leader, to) => (leader, to));

    private void DrainUnfitServers()
    {
        foreach (var leader in _unmoved.FindAll(leader => IsDraining(leader.Server) || _survey.IsSlow(leader.Server)))
        {
            if (TransferTargetsOf(leader).MinBy(server => _serverLoads[server]) is { } to)
            {
                Move(leader, to, IsDraining(leader.Server) ? "its server is being drained" : "its server is slow");
            }
        }
    }

    private void BalanceCounts()
    {
        while (_serverLoads.Keys.OrderByDescending(server => _serverLoads[server]).Select(ChainFrom)
            .FirstOrDefault(static found => !found.IsEmpty) is { } chain)
        {
            chain.ForEach(step => Move(step.Leader, step.To, "the leader counts are uneven"));
        }
    }

    /// <summary>
    /// Finds the shortest sequence of leadership transfers that leads from a server to one with at least two fewer leaders.
    /// The two servers need not share a partition.
    /// </summary>
    private ImmutableList<(Leadership Leader, string To)> ChainFrom(string first)
    {
        var chains = new Dictionary<string, ImmutableList<(Leadership, string)>> { [first] = [] };
        for (var open = new Queue<string>([first]); open.TryDequeue(out var server);)
        {
            foreach (var step in StepsFrom(server)
                .OrderBy(step => _serverLoads[step.To])
                .Where(step => !chains.ContainsKey(step.To)))
            {
                chains[step.To] = chains[server].Add(step);
                if (_serverLoads[step.To].Count + 2 <= _serverLoads[first].Count)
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
    private void BalanceLoad()
    {
        var (busiest, highest) = _serverLoads.MaxBy(static share => share.Value.Load);
        var trades =
            from step in StepsFrom(busiest)
            from back in StepsFrom(step.To).Where(back => back.To == busiest)
                .Select(Leadership? (back) => back.Leader).Append(null)
            where back is not null || highest.Count > _serverLoads[step.To].Count
            let moved = step.Leader.Load - (back?.Load ?? 0) ?? 0
            let gain = Math.Min(moved, highest.Load - _serverLoads[step.To].Load - moved)
            where gain >= Math.Max(MinLoadGain, MinLoadFraction * highest.Load)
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
        _steps.Add(new PlannedTransfer(leader.Partition, leader.Server, to, reason));
        _unmoved.Remove(leader);
        _serverLoads[to] = (_serverLoads[to].Count + 1, _serverLoads[to].Load + (leader.Load ?? 0));
        if (_serverLoads.TryGetValue(leader.Server, out var share))
        {
            _serverLoads[leader.Server] = (share.Count - 1, share.Load - (leader.Load ?? 0));
        }
    }
}
