using Akka.Configuration;
using Akka.Event;
using Akka.Persistence.Query;
using Raft.Actors.Node;
using Raft.Persistence;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;
using Raft.Persistence.Query;
using Raft.Simulation.Entities;
using Raft.Simulation.Storage;
using Raft.TestKit.Network;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>Entities that recover and append events, and a projection that stops and resumes from its offset.</summary>
internal sealed class EntityService(SimulatedCluster cluster, string name) : Service(cluster, name)
{
    private const int PageBytes = 256 * 1024;

    private static readonly Config ClientOnly = ConfigurationFactory
        .ParseString("raft { client-only = on, persistence.page-bytes = 1KiB }")
        .WithFallback(EntitySettings.Reference).WithFallback(RaftSettings.DefaultConfig());

    private readonly EntitySettings _settings = new(ClientOnly, name);
    private readonly Dictionary<long, long> _offsets = [];
    private readonly List<long> _projected = [];
    private EntityClient _client = null!;
    private long _offset;

    public override bool IsDurable => true;

    private SimulatedUploads Uploads => field ??= new(Cluster.World.Seed);

    public override string? FindUnfinished() =>
        Peek(Group.Leader!, Keys[0]).SequenceEqual(_projected) ? null : "the projection is stalled";

    protected override IStateMachine NewMachine(Replica? replica, ChangeFeed feed) =>
        new EntityLog(replica is null ? new MemoryEventStore() : new Store(replica), feed);

    protected override RaftEnvironment Customize(Replica replica, RaftEnvironment environment) => environment with
    {
        RestoreResources = Uploads.Restart(replica.Disk, static () => new EntityLog(new MemoryEventStore()), Cluster.Report),
    };

    protected override void StartClients()
    {
        AddKeys();
        _client = EntityClient.Start(System, _settings, ClientSettings.Contacts);
        Track(_client.Client);
        StartResidents();
        Cluster.Spawn(async () =>
        {
            while (true)
            {
                await Cluster.DelayAsync(TimeSpan.FromSeconds(Cluster.IsHealed ? 1 : Random.Pick(0.5, 0.5, 2, 20)));
                await Cluster.TryAsync(ProjectAsync(Keys[0]));
            }
        });
    }

    protected override async Task<bool> CallAsync(int caller)
    {
        var key = Random.Pick<KeyHistory>([.. Keys]);
        var start = Cluster.Now;
        var page = await _client.ReadAsync<HistoryPage>(HistoryOf(key));
        long[] list = [.. page.Events.Select(WriteOf)];
        key.Observe(list, start, "a recovery");
        foreach (var stored in page.Events)
        {
            var offset = stored.Position;
            if (!_offsets.TryAdd(offset, WriteOf(stored)) && _offsets[offset] != WriteOf(stored))
            {
                Cluster.Report($"an offset was issued twice; {stored.Position} in {Name}");
            }
        }

        await key.AppendAsync(async write =>
        {
            var data = new EventData(page.Highest + 1, 0, 1, string.Empty, string.Empty, BitConverter.GetBytes(write), []);
            var append = new AppendEvents([new EntityWrite(key.Name, $"writer-{write}", page.Highest, [data])]);
            var appended = await _client.ApplyAsync<EventsAppended>(append);
            return appended.Results[0].Status == EntityWriteStatus.Stored ? [.. list, write] : null;
        });
        return true;
    }

    protected override object QueryOf(KeyHistory key) => EntityCodec.Encode(HistoryOf(key));

    protected override long[] Decode(object result) => [.. EntityClient.DecodeResult<HistoryPage>(result).Events.Select(WriteOf)];

    private static ReadHistory HistoryOf(KeyHistory key) => new(key.Name, 1, long.MaxValue, long.MaxValue, PageBytes);

    private static long WriteOf(StoredEvent stored) => BitConverter.ToInt64(stored.Data.Payload.Span);

    /// <summary>
    /// Starts three incarnations of one entity, of which one reads from its own server. The idle ones often find that the busy
    /// one has passed a rewind.
    /// </summary>
    private void StartResidents()
    {
        var random = SeededRandom.Stream(Cluster.World.Seed, $"{Name} residents");
        var server = Hosts.Processes[random.Next(Cluster.Plan.Servers)].Address;
        var ownServer = new CallbackActorRef(
            Cluster.World, new RootActorPath(Address.Parse(server)),
            (request, sender) => Hosts.Connect(default, server).Tell(request, sender));
        var inServer = new EntityClient(_settings, Connect(ClientSettings), [], System.Scheduler, ownServer);
        foreach (var (client, idleSeconds) in new[] { (_client, 2), (_client, 10), (inServer, 10) })
        {
            var entity = new ResidentEntity(Cluster, client, random);
            Cluster.Spawn(async () =>
            {
                while (true)
                {
                    await Cluster.DelayAsync(random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(idleSeconds)));
                    await Cluster.UntilAsync(() => !IsClosed);
                    await CountAsync(entity.StepAsync());
                }
            });
        }
    }

    private async Task ProjectAsync(KeyHistory key)
    {
        var start = Cluster.Now;
        var reader = new PageReader(_client, NoLogger.Instance, isLive: false);
        try
        {
            await foreach (var page in reader.EventsAsync(null, new Sequence(_offset)))
            {
                _projected.AddRange(page.Where(stored => stored.Entity == key.Name).Select(WriteOf));
                _offset = page.IsEmpty ? _offset : page[^1].Position;
            }

            key.Observe([.. _projected], start, "a projection");
        }
        catch (RaftPersistenceException refused) when (refused.Message.Contains("rebuild", StringComparison.OrdinalIgnoreCase))
        {
            if (Rewinds.Count == 0)
            {
                Cluster.Report($"a projection must be rebuilt without a rewind; {refused.Message}");
            }

            Cluster.Coverage.Count("projection rebuilt");
            _projected.Clear();
            _offset = 0;
        }
    }

    private sealed class Store(Replica replica) : MemoryEventStore
    {
        public override ReadOnlyMemory<byte> Open(string directory)
        {
            var commit = replica.Open();
            Committed = commit?.Content as MemoryRows ?? MemoryRows.Empty;
            Rollback();
            return commit?.Bookmark ?? default;
        }

        public override void Commit(ReadOnlyMemory<byte> bookmark)
        {
            base.Commit(bookmark);
            replica.Commit(bookmark, Committed);
        }

        public override void Sync() => replica.Sync();

        public override IEnumerable<long> Scrub() => replica.Scrub();
    }
}
