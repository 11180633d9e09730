using Raft.Persistence;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>
/// An incarnation of an entity that keeps its state in memory, also across restores and forced recoveries, until a write fails.
/// Its state is the ID of its last event. Each event names its predecessor, and each snapshot holds the state, so a recovery
/// shows whether anything was stored on top of a history that its writer had not read.
/// </summary>
internal sealed class ResidentEntity(SimulatedCluster cluster, EntityClient client, SeededRandom random)
{
    private const string Name = "resident";
    private const int PageBytes = 256 * 1024;

    private Incarnation? _live;

    public async Task StepAsync()
    {
        if (_live is not { } live)
        {
            _live = await RecoverAsync();
        }
        else if (random.Chance(0.5))
        {
            await SaveSnapshotAsync(live);
        }
        else
        {
            // Akka stops an actor whose write fails.
            _live = null;
            _live = await PersistAsync(live);
        }
    }

    private static long IdOf(StoredEvent stored) => BitConverter.ToInt64(stored.Data.Payload.Span);

    private static long PredecessorOf(StoredEvent stored) => BitConverter.ToInt64(stored.Data.Payload.Span[sizeof(long)..]);

    private async Task<Incarnation?> RecoverAsync()
    {
        var (snapshot, loadedIn) = await new SnapshotClient(client).LoadWithEpochAsync(Name, SnapshotRange.All);
        var (page, epoch) = await client.ReadWithEpochAsync<HistoryPage>(
            new ReadHistory(Name, 1, long.MaxValue, long.MaxValue, PageBytes));
        if (loadedIn != epoch)
        {
            return null;
        }

        long[] states = [0, .. page.Events.Select(IdOf)];
        if (!page.Events.Select(PredecessorOf).SequenceEqual(states[..^1]))
        {
            cluster.Report("an entity has appended to a history that it has not read");
        }

        if (snapshot is var (header, bytes)
            && (header.Number >= states.Length || states[header.Number] != BitConverter.ToInt64(bytes)))
        {
            cluster.Report($"an entity recovers a snapshot that differs from its journal; at event {header.Number}");
        }

        return new Incarnation(epoch, page.Highest, states[^1]);
    }

    private async Task<Incarnation?> PersistAsync(Incarnation live)
    {
        var id = cluster.NextNumber();
        byte[] payload = [.. BitConverter.GetBytes((long)id), .. BitConverter.GetBytes(live.State)];
        var data = new EventData(live.Number + 1, 0, 1, string.Empty, string.Empty, payload, []);
        var write = new EntityWrite(Name, $"resident-{id}", live.Number, [data]) { Epoch = live.Epoch };
        var status = (await client.ApplyAsync<EventsAppended>(new AppendEvents([write]))).Results[0].Status;
        if (status == EntityWriteStatus.Outdated)
        {
            cluster.Coverage.Count("entity outlived a rewind");
        }

        return status == EntityWriteStatus.Stored ? live with { Number = data.Number, State = id } : null;
    }

    /// <summary>Saves a snapshot. As in Akka, the entity continues if that fails.</summary>
    /// <exception cref="RaftPersistenceException">The group refused it, or did not respond.</exception>
    private async Task SaveSnapshotAsync(Incarnation live)
    {
        var revision = (await client.ReadAsync<EntityState>(new ReadEntity(Name))).Revision;
        var change = new Guid((int)cluster.NextNumber(), 0, 0, new byte[8]);
        var header = new SnapshotHeader(live.Number, 0, 1, string.Empty, 1);
        var save = new SaveSnapshotPart(Name, change, revision, header, 0, BitConverter.GetBytes(live.State));
        await client.ApplyAsync<EntityResult>(save with { Epoch = live.Epoch });
    }

    private sealed record Incarnation(long Epoch, long Number, long State);
}
