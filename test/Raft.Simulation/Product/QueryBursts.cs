using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>Sends bursts of slow queries to a <see cref="Ledger"/>, and checks that only their callers pay for them.</summary>
/// <remarks>They must stall no write, run only once, and not outlive their callers.</remarks>
internal sealed class QueryBursts(LedgerService service)
{
    private const char Separator = '#';

    private static readonly TimeSpan PromptTime = TimeSpan.FromSeconds(1);

    private readonly SeededRandom _random = SeededRandom.Stream(service.Cluster.World.Seed, $"bursts of {service.Name}");
    private readonly Dictionary<string, SlowQuery> _queries = [];

    private SimulatedCluster Cluster => service.Cluster;

    /// <summary>The fault: a burst beside whatever else happens. Its results must be linearizable, however late.</summary>
    public static async Task SendAsync(StepRun run)
    {
        if (run.Pick(run.Cluster.Services.OfType<LedgerService>().Where(static one => !one.IsClosed)) is { } ledger)
        {
            run.Begin(ledger.Name);
            var duration = TimeSpan.FromMilliseconds(run.Random.Pick(5, 50, 300));
            await Task.WhenAll(ledger.Bursts.Start(run.Random.Pick(10, 60), duration).Select(static query => query.Call));
        }
    }

    /// <summary>Lets a query take its time, and returns its key.</summary>
    public string Run(Replica? replica, string query)
    {
        if (_queries.TryGetValue(query, out var slow))
        {
            slow.StartedAt.Add(replica!.Server.Incarnation!.Work(Cluster.Now, slow.Duration));
        }

        return query.Split(Separator)[0];
    }

    /// <summary>Checks, in a cluster without faults, a burst that needs twice as long as its callers wait.</summary>
    public async Task CheckAsync()
    {
        var key = service.Keys[0];
        var client = service.Admin;
        if (!_random.Chance(0.4) || !await Cluster.TryAsync(LedgerService.AppendAsync(client, key)))
        {
            return;
        }

        Cluster.Coverage.Count("query burst checked");
        var group = service.Group;
        var term = group.Leader?.Node?.Term;
        var deadline = Cluster.Now + SlowQuery.Timeout;
        var queries = Start(160, TimeSpan.FromMilliseconds(40));
        var longestWrite = TimeSpan.Zero;
        while (Cluster.Now < deadline + (2 * PromptTime))
        {
            var start = Cluster.Now;
            await Cluster.TryAsync(LedgerService.AppendAsync(client, key));
            longestWrite = TimeSpan.FromTicks(Math.Max(longestWrite.Ticks, (Cluster.Now - start).Ticks));
            await Cluster.DelayAsync(PromptTime / 2);
        }

        if (longestWrite > PromptTime)
        {
            Cluster.Report($"a burst of queries has stalled a write; {longestWrite} in {group}");
        }

        // After a change of the leader, the reads are rightly repeated.
        var isUndisturbed = group.Leader?.Node?.Term == term;
        if (isUndisturbed && queries.Count(static query => query.StartedAt.Count > 1) is > 0 and var repeated)
        {
            Cluster.Report($"queued queries ran twice; {repeated} in {group}");
        }

        if (queries.Exists(query => query.StartedAt.Exists(startedAt => startedAt > deadline + PromptTime)))
        {
            Cluster.Report($"a query ran after its caller had given up; {group}");
        }
    }

    private List<SlowQuery> Start(int count, TimeSpan duration)
    {
        var key = service.Keys[0];
        var consistency = _random.Pick(ReadConsistency.Linearizable, ReadConsistency.Follower);
        var queries = new List<SlowQuery>();
        while (queries.Count < count)
        {
            var text = FormattableString.Invariant($"{key.Name}{Separator}{_queries.Count}");
            var query = new SlowQuery(duration, service.ReadAsync(key, text, consistency, SlowQuery.Timeout));
            _queries.Add(text, query);
            queries.Add(query);
        }

        return queries;
    }

    private sealed record SlowQuery(TimeSpan Duration, Task Call)
    {
        public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3.2);

        public List<TimeSpan> StartedAt { get; } = [];
    }
}
