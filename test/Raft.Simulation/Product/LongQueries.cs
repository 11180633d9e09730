using System.Diagnostics;
using Raft.Tables.Queries;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>
/// Delays the workers of typed queries, so that commands, snapshot installs and restores come between the opening of a view and
/// its reading. A query must see exactly the state of the revision that it reports.
/// </summary>
internal sealed class LongQueries(TypedService service)
{
    private readonly SeededRandom _random = SeededRandom.Stream(service.Cluster.World.Seed, "long queries");

    // The lists that the replicas had when they opened views, by the index that they had applied.
    private readonly HashSet<(string Key, long Index, int Length, long Last)> _states = [];

    private SimulatedCluster Cluster => service.Cluster;

    public QueryWorkers CreateWorkers(Replica replica) => new()
    {
        Start = batch => Start(replica, batch),
        MaxLongPerType = 1,
        LongReadCost = 8 * 1024,
        Scans = new() { RowsPerPart = 5, TryStart = TryRunAhead },
    };

    public async Task RunAsync(RaftClient client)
    {
        while (!Cluster.IsHealed && !service.IsClosed)
        {
            var key = _random.Pick<KeyHistory>([.. service.Keys]);
            var count = _random.Pick(1, 3);
            await Task.WhenAll(Enumerable.Range(0, count).Select(_ => Cluster.TryAsync(AuditAsync(client, key))));
            await Cluster.DelayAsync(_random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(3)));
        }
    }

    /// <summary>Stands for a spare thread that is so fast that it leaves nothing to the scan's own.</summary>
    private bool TryRunAhead(Action work)
    {
        var isSpare = _random.Chance(0.3);
        if (isSpare)
        {
            work();
        }

        return isSpare;
    }

    private void Start(Replica replica, QueryBatch batch)
    {
        var audits = batch.Runs.Where(static run => run.Query.Queue.Type.EndsWith(nameof(Audit), StringComparison.Ordinal));
        if (audits.FirstOrDefault() is not { } audit)
        {
            batch.Execute();
            return;
        }

        if (audit.Index < replica.Server.Observe()?.LastApplied)
        {
            Cluster.Report($"a long query reports an index before that of its view; {audit.Index}");
        }

        foreach (var key in service.Keys)
        {
            var list = service.Peek(replica, key);
            _states.Add((key.Name, audit.Index, list.Length, list.LastOrDefault()));
        }

        // Simulated queries never overlap, so this stands for another long one that runs meanwhile.
        var hasTurn = _random.Chance(0.3) && audit.Query.Queue.TryEnterLong();
        var delay = TimeSpan.FromMilliseconds(_random.Pick(1, 200, 1500, 4000));
        Cluster.World.System.Scheduler.Advanced.ScheduleOnce(delay, () =>
        {
            batch.Execute();
            if (hasTurn)
            {
                audit.Query.Queue.ExitLong();
            }

            Cluster.Coverage.Add(batch.Current.Outcome is QueryOutcome.Preempted ? "query preempted" : "query on a view");
        });
    }

    private async Task AuditAsync(RaftClient client, KeyHistory key)
    {
        var start = Cluster.Now;
        var consistency = _random.Pick(ReadConsistency.Linearizable, ReadConsistency.Follower);
        var read = new Read(new Audit(key.Name), consistency);
        try
        {
            var response = await client.RequestAsync<ReadResult>(read, TimeSpan.FromSeconds(_random.Pick(3, 10)));
            var list = (long[])response.Result!;
            key.Observe(list, start, "a long query");
            if (!_states.Contains((key.Name, response.Index, list.Length, list.LastOrDefault())))
            {
                Cluster.Report($"a long query has not seen the state of its index; {key.Name} at {response.Index}");
            }
        }
        catch (RaftRequestException exception) when (exception.Failure is StateMachineFailed failure
            && failure.ExceptionType == typeof(UnreachableException).FullName)
        {
            Cluster.Report($"a long query has seen several states; {failure.Message}");
        }
    }
}
