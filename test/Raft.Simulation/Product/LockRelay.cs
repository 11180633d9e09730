using Raft.Locks;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>
/// Passes a lock through a queue of waiters in different processes. They get it in order, and once the faults have ended, sooner
/// than any of them would ask again.
/// </summary>
internal sealed class LockRelay(LockService service, CoordinationClient first, IReadOnlyList<CoordinationClient> waiters)
{
    private static readonly TimeSpan PromptHandOver = TimeSpan.FromSeconds(0.25);
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5);

    private readonly SeededRandom _random = SeededRandom.Stream(service.Cluster.World.Seed, "relay");
    private bool _wasPrompt;

    private SimulatedCluster Cluster => service.Cluster;

    public string? FindStalled() => _wasPrompt ? null : "a released lock reaches its next waiter late";

    public void Start() => Cluster.Spawn(async () =>
    {
        while (!_wasPrompt)
        {
            await Cluster.DelayAsync(TimeSpan.FromSeconds(Cluster.IsHealed ? 0.2 : _random.Pick(1, 5)));
            await service.TryCallAsync(() => RelayAsync($"relay-{Cluster.NextNumber()}"));
        }
    });

    private async Task RelayAsync(string name)
    {
        var start = Cluster.Now;
        var isHealed = Cluster.IsHealed;
        if (await AcquireAsync(first, name) is not { } holder)
        {
            return;
        }

        var grants = new List<(LockClaim Claim, long Token, TimeSpan At)>();
        var waits = waiters.Select(WaitAsync).ToList();
        var queue = await ReadQueueAsync(name);
        await holder.DisposeAsync();
        var releasedAt = Cluster.Now;
        await Task.WhenAll(waits);

        if (grants.DistinctBy(static grant => grant.Token).Count() < grants.Count)
        {
            Cluster.Report($"two waiters have got one grant; {name}");
        }

        var order = grants.OrderBy(static grant => grant.Token).Select(static grant => grant.Claim);
        if (!queue.Intersect(order).SequenceEqual(order.Intersect(queue)) && !service.Rewinds.Exists(one => one.End >= start))
        {
            Cluster.Report($"waiters got a lock out of order; {name}");
        }

        if (queue.Count == waiters.Count && grants.Count == waiters.Count)
        {
            Cluster.Coverage.Add("lock handed over");
            _wasPrompt = isHealed && grants[0].At - releasedAt < PromptHandOver;
        }

        async Task WaitAsync(CoordinationClient client)
        {
            if (await AcquireAsync(client, name) is { } held)
            {
                grants.Add((held.Claim, held.Token, Cluster.Now));
                await held.DisposeAsync();
            }
        }
    }

    /// <summary>Returns the waiters, once they have had the time to begin their polls.</summary>
    private async Task<IReadOnlyList<LockClaim>> ReadQueueAsync(string name)
    {
        await Cluster.DelayAsync(TimeSpan.FromSeconds(0.3));
        var read = first.InspectAsync(name);
        return await Cluster.TryAsync(read) ? (await read).Waiting : [];
    }

    private async Task<HeldResource?> AcquireAsync(CoordinationClient client, string name)
    {
        var acquiring = client.AcquireAsync(name, MaxWait);
        return await Cluster.TryAsync(acquiring) ? await acquiring : null;
    }
}
