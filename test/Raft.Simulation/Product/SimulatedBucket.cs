using Raft.Actors.Common.Dispatch;
using Raft.Backups.Archiving;
using Raft.Backups.Stores;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>
/// An object store that fails, delays, loses responses, truncates objects, and stores objects long after reporting a failure.
/// </summary>
internal sealed class SimulatedBucket(SimulatedCluster cluster)
{
    private readonly Dictionary<string, byte[]> _objects = [];
    private readonly SortedSet<string> _keys = new(StringComparer.Ordinal);
    private readonly SeededRandom _random = SeededRandom.Stream(cluster.World.Seed, "bucket");
    private Faults _faults = new(FailureRate: 0, TimeSpan.Zero, OnlyWrites: false);

    /// <summary>The objects as they are, at once and without faults.</summary>
    public IObjectStore Truth => new Connection(this, isAlive: null);

    public IEnumerable<string> Keys => _keys;

    /// <summary>The keys of the objects that it has ever truncated.</summary>
    public HashSet<string> Damaged { get; } = [];

    /// <summary>Whether every upload fails without arriving, as with a read-only credential.</summary>
    public bool RefusesWrites { get; set; }

    public bool TruncatesNextSegment { get; set; }

    public static async Task FailAsync(StepRun run)
    {
        var bucket = run.Cluster.Bucket;
        var delay = TimeSpan.FromMilliseconds(run.Random.Pick(0, 0, 300, 3000));
        var faults = new Faults(run.Random.Pick(0, 0.2, 1, 1), delay, OnlyWrites: run.Random.Chance(0.3));
        faults = faults with { TruncationRate = run.Random.Pick(0, 0, 0.1) };
        run.Begin(faults.ToString());
        bucket._faults = faults;
        await run.WaitAsync();
        await run.WaitAsync();
        bucket._faults = bucket._faults == faults ? new(0, TimeSpan.Zero, OnlyWrites: false) : bucket._faults;
    }

    /// <summary>Lists the objects and folders directly in a folder.</summary>
    public IEnumerable<ListedObject> List(string folder)
    {
        // '0' follows '/', so it sorts after everything in a folder.
        var start = folder.Length + 1;
        var from = $"{folder}/";
        while (_keys.GetViewBetween(from, $"{folder}0").Min is { } key)
        {
            var end = key.IndexOf('/', start);
            yield return end < 0
                ? new ListedObject(key[start..], _objects[key].Length, IsFolder: false)
                : new ListedObject(key[start..end], 0, IsFolder: true);
            from = end < 0 ? $"{key} " : $"{key[..end]}0";
        }
    }

    /// <summary>Returns a process's client. A dead process's calls never return, but those on their way arrive.</summary>
    public IObjectStore Connect(Func<bool> isAlive, Action<string> onPut, Action<string> onDelete) =>
        new Connection(this, isAlive) { OnPut = onPut, OnDelete = onDelete };

    private bool Create(string key, byte[] content) => _objects.TryAdd(key, content) && _keys.Add(key);

    private void Remove(string key)
    {
        _objects.Remove(key);
        _keys.Remove(key);
    }

    private byte[] MayTruncate(string key, byte[] content)
    {
        if (TruncatesNextSegment && StoredSegment.TryParse(key.Split('/')[^1]) is not null)
        {
            TruncatesNextSegment = false;
        }
        else if (cluster.IsHealed || content.Length == 0 || !_random.Chance(_faults.TruncationRate))
        {
            return content;
        }

        Damaged.Add(key);
        return content[.._random.Next(content.Length)];
    }

    /// <summary>Carries a call to the bucket, and its response back.</summary>
    private async Task CallAsync(Action effect, bool isWrite, Func<bool> isAlive, CancellationToken cancellationToken)
    {
        await StallIfDeadAsync();
        var faults = cluster.IsHealed || (_faults.OnlyWrites && !isWrite) ? new(0, TimeSpan.Zero, false) : _faults;
        var delay = TimeSpan.FromMilliseconds(1)
            + _random.Between(TimeSpan.Zero, TimeSpan.FromMilliseconds(10) + faults.MaxDelay);
        var fails = _random.Chance(faults.FailureRate);
        if (!fails || (isWrite && _random.Chance(0.4)))
        {
            // A request whose client has given up may still be waiting in a proxy.
            var arrival = fails && _random.Chance(0.5) ? _random.Between(delay, TimeSpan.FromSeconds(10)) : delay / 2;
            cluster.World.Schedule(arrival, null, effect);
            cluster.Coverage.Add(fails ? "bucket lost a response" : "bucket call");
        }

        await cluster.Time.DelayAsync(delay + TimeSpan.FromMilliseconds(2), cancellationToken);
        await StallIfDeadAsync();
        if (fails)
        {
            throw new IOException("a simulated failure of the bucket");
        }

        Task StallIfDeadAsync() => isAlive() ? Task.CompletedTask : new TaskCompletionSource().Task.WaitAsync(cancellationToken);
    }

    private sealed record Faults(double FailureRate, TimeSpan MaxDelay, bool OnlyWrites, double TruncationRate = 0);

    private sealed class Connection(SimulatedBucket bucket, Func<bool>? isAlive) : IObjectStore
    {
        public string Location => "bucket";

        public Action<string>? OnPut { get; init; }

        public Action<string>? OnDelete { get; init; }

        public async Task<bool> PutAsync(string key, Func<Stream, Task> write, CancellationToken cancellationToken)
        {
            if (bucket.RefusesWrites)
            {
                throw new IOException("a simulated failure of the bucket");
            }

            using var content = new MemoryStream();
            await write(content);
            var bytes = bucket.MayTruncate(key, content.ToArray());
            OnPut?.Invoke(key);
            var isCreated = false;
            await CallAsync(() => isCreated = bucket.Create(key, bytes), isWrite: true, cancellationToken);
            return isCreated;
        }

        public async Task<Stream> OpenAsync(string key, CancellationToken cancellationToken)
        {
            byte[]? bytes = null;
            await CallAsync(() => bytes = bucket._objects.GetValueOrDefault(key), isWrite: false, cancellationToken);
            return new MemoryStream(bytes ?? throw new FileNotFoundException(key));
        }

        public async Task<ImmutableArray<ListedObject>> ListAsync(string folder, CancellationToken cancellationToken)
        {
            ImmutableArray<ListedObject> listed = [];
            await CallAsync(() => listed = [.. bucket.List(folder)], isWrite: false, cancellationToken);
            return listed;
        }

        public Task DeleteAsync(string key, CancellationToken cancellationToken)
        {
            OnDelete?.Invoke(key);
            return CallAsync(() => bucket.Remove(key), isWrite: true, cancellationToken);
        }

        public void Dispose()
        {
            // It has no connections.
        }

        private Task CallAsync(Action effect, bool isWrite, CancellationToken cancellationToken)
        {
            if (isAlive is not null)
            {
                return bucket.CallAsync(effect, isWrite, isAlive, cancellationToken);
            }

            effect();
            return Task.CompletedTask;
        }
    }
}
