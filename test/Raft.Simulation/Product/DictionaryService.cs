using System.Text.Json;
using Raft.Collections;
using Raft.Collections.Client;
using Raft.Collections.StateMachine;

namespace Raft.Simulation.Product;

/// <summary>Dictionaries whose only item is extended by compare-and-set, and followed by a watch that resumes.</summary>
internal sealed class DictionaryService(SimulatedCluster cluster, string name) : Service(cluster, name)
{
    private const string Item = "list";

    private readonly List<RaftClient> _clients = [];
    private readonly Dictionary<KeyHistory, IssuedNumbers> _versions = [];
    private long[] _watched = [];
    private ExpiringKeys? _expiring;

    public override string? FindUnfinished() => Peek(Group.Leader!, Keys[0]).SequenceEqual(_watched)
        ? _expiring!.FindUnfinished()
        : $"a watch is stalled or has missed a change; {Keys[0].Name} after {_watched.Length} writes";

    public override long[] Read(KeyHistory key, List<byte[]> blocks, BackupFile backup)
    {
        _expiring?.OnBackupRead(backup);
        return base.Read(key, blocks, backup);
    }

    /// <summary>Overflows a small history of changes, and starts a watch at each of them. None may begin later.</summary>
    public override async Task CheckRareCallsAsync()
    {
        const int ValueBytes = 500;
        await (_expiring?.CheckOutagesAsync() ?? Task.CompletedTask);
        var dictionary = new ReplicatedDictionary<string, byte[]>(Admin, "evicted");
        var versions = new List<long>();
        while (Cluster.Plan.WatchBytes < 20 * ValueBytes && (versions.Count - 2) * ValueBytes < Cluster.Plan.WatchBytes)
        {
            versions.Add(await dictionary.SetAsync(Item, new byte[ValueBytes]));
        }

        foreach (var version in versions)
        {
            await Cluster.TryAsync(WatchFromAsync(version));
        }

        async Task WatchFromAsync(long version)
        {
            await foreach (var change in dictionary.WatchAfterAsync(version - 1).Take(1))
            {
                if (change.Version != version)
                {
                    Cluster.Report($"a watch skipped a change; it began at version {change.Version} instead of {version}");
                }
            }
        }
    }

    protected override IStateMachine NewMachine(Replica? replica, ChangeFeed feed) => new KeyValueStateMachine(feed);

    protected override void StartClients()
    {
        AddKeys();
        Keys.ForEach(key => _versions[key] = new IssuedNumbers(Cluster, "key version"));
        _clients.AddRange(Enumerable.Range(0, Callers).Select(_ => Connect(ClientSettings)));
        _expiring = new ExpiringKeys(this, _clients[1]);
        _expiring.Start();
        new KeyCounter(this, [Connect(ClientSettings), Connect(ClientSettings)]).Start();
        Cluster.Spawn(async () =>
        {
            while (!await Cluster.TryAsync(WatchAsync(Keys[0])))
            {
                await Cluster.PauseAsync();
            }
        });
    }

    protected override async Task<bool> CallAsync(int caller)
    {
        var key = Random.Pick<KeyHistory>([.. Keys]);
        var start = Cluster.Now;
        var current = await DictionaryOf(caller, key).GetAsync(Item);
        var list = current?.Value ?? [];
        key.Observe(list, start, "a read");

        // An application may hold a version for long, even across a restore.
        if (!Cluster.IsHealed && Random.Chance(0.05))
        {
            await Cluster.DelayAsync(Random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(10)));
        }

        await key.AppendAsync(async write =>
        {
            var sentAt = Cluster.Now;
            var format = new DictionaryFormat<string, long[]>(key.Name);
            var put = KeyValueCommand.Put(
                format.WriteKey(Item), format.WriteValue([.. list, write]), KeyValueCondition.Of(current?.Version ?? 0));
            var store = new KeyValueClient(_clients[caller]);
            var result = await store.ApplyAsync(KeyValueCommandCodec.Encode(put), default);
            if (result.Kind != KeyValueResultKind.Written)
            {
                key.Conflict(write);
                return null;
            }

            _versions[key].Record(result.Version, sentAt);
            return [.. list, write];
        });
        return true;
    }

    protected override object QueryOf(KeyHistory key) =>
        (ReadOnlyMemory<byte>)KeyValueQuery.Get(new DictionaryFormat<string, long[]>(key.Name).WriteKey(Item)).Encode();

    protected override long[] Decode(object result) =>
        KeyValueQueryResult.Decode((byte[])result) is KeyValueQueryResult.Value { Exists: true } found
            ? JsonSerializer.Deserialize<long[]>(found.Bytes.Span)!
            : [];

    private ReplicatedDictionary<string, long[]> DictionaryOf(int caller, KeyHistory key) => new(_clients[caller], key.Name);

    /// <summary>Reads the dictionary, and follows its changes until the watch reports that it cannot continue.</summary>
    private async Task WatchAsync(KeyHistory key)
    {
        var dictionary = DictionaryOf(0, key);
        var all = await dictionary.GetAllAsync();
        var version = all.Version;
        _watched = all.Value.GetValueOrDefault(Item, []);
        while (true)
        {
            await foreach (var change in dictionary.WatchAfterAsync(version))
            {
                if (change.Value is not [.. var before, _] || !before.SequenceEqual(_watched))
                {
                    Cluster.Report($"a watch skipped a change; {key.Name} from version {version} to {change.Version}");
                    return;
                }

                version = change.Version;
                _watched = change.Value;
                if (!Cluster.IsHealed && Random.Chance(0.15))
                {
                    break;
                }
            }

            // The watcher is down for a while, and resumes from the version that it has stored.
            await Cluster.DelayAsync(Random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(20)));
        }
    }
}
