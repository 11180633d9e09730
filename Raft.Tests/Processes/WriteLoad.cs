using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>
/// Clients that write continuously and record every response. A "writer" client puts a new key each time, so a key's version
/// is the log index at which it was written. A "lister" client appends numbers to a list in a single key with
/// compare-and-set.
/// </summary>
internal sealed class WriteLoad : IAsyncDisposable
{
    private static readonly TimeSpan RejectionBackoff = TimeSpan.FromMilliseconds(50);

    // A paused server blocks each client for this long, after which the request's outcome is unknown.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private readonly HostClient[] _hosts;
    private readonly TimeSpan _interval;
    private readonly ConcurrentQueue<string> _violations = new();
    private readonly ConcurrentQueue<long> _acknowledged = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Client> _clients = [];
    private readonly List<Task> _running;
    private volatile TaskCompletionSource? _paused;
    private int _busy;

    /// <summary>Starts the clients.</summary>
    /// <param name="hosts">The hosts among which each request picks one at random.</param>
    /// <param name="writers">The number of writer clients.</param>
    /// <param name="listers">The number of lister clients.</param>
    /// <param name="isHeavy">
    /// Whether the clients hardly pause, so that a fault is likely to strike a write in flight. That takes a core, which other
    /// tests need to start their hosts.
    /// </param>
    public WriteLoad(IReadOnlyList<HostProcess> hosts, int writers = 4, int listers = 2, bool isHeavy = false)
    {
        _interval = TimeSpan.FromMilliseconds(isHeavy ? 5 : 40);
        _hosts = [.. hosts.Select(static host => host.NewClient(Timeout))];
        for (var i = 0; i < writers + listers; i++)
        {
            _clients.Add(new Client(i < writers ? $"w{i}" : $"l{i}", i >= writers, new Random(TestSeed.Value + i)));
        }

        _running = [.. _clients.Select(client => Task.Run(() => RunAsync(client)))];
    }

    /// <summary>The number of acknowledged writes.</summary>
    public int Acknowledged =>
        _clients.Sum(static client => client.Writes.Count(static write => write.Response.Outcome == KnownOutcome.Done));

    public int Unknown =>
        _clients.Sum(static client => client.Writes.Count(static write => write.Response.Outcome == KnownOutcome.Unknown));

    public int NotDone =>
        _clients.Sum(static client => client.Writes.Count(static write => write.Response.Outcome == KnownOutcome.NotDone));

    /// <summary>
    /// The responses in which a host reported an unknown outcome. A connection that breaks during a request does not count as
    /// a response.
    /// </summary>
    public IReadOnlyList<HostResponse> UnknownOutcomeResponses =>
        [.. _clients.SelectMany(static client => client.Writes).Select(static write => write.Response).Where(
            static response => response is { Outcome: KnownOutcome.Unknown, Status: > 0 })];

    /// <summary>The highest index of an acknowledged write.</summary>
    public long LastIndex => _clients.Max(static client => client.LastIndex);

    /// <summary>Returns the longest interval between two consecutive acknowledged writes.</summary>
    public TimeSpan LongestGap()
    {
        var times = _acknowledged.Order().ToArray();
        return times.Length < 2
            ? TimeSpan.Zero
            : times.Skip(1).Zip(times, static (later, earlier) => Stopwatch.GetElapsedTime(earlier, later)).Max();
    }

    /// <summary>Restarts the measurement of <see cref="LongestGap"/>.</summary>
    public void ResetGaps() => _acknowledged.Clear();

    /// <summary>Waits until the given number of additional writes are acknowledged.</summary>
    public async Task ProgressAsync(HostGroup group, int writes = 20, TimeSpan? timeout = null)
    {
        var from = Acknowledged;
        await group.EventuallyAsync(
            () =>
            {
                Assert.True(Acknowledged >= from + writes, $"only {Acknowledged - from} of {writes} writes were acknowledged");
                return Task.CompletedTask;
            },
            timeout);
    }

    /// <summary>
    /// Waits for the requests in flight to finish, and starts no new ones until <see cref="Resume"/> is called.
    /// </summary>
    public async Task PauseAsync()
    {
        _paused = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        while (Volatile.Read(ref _busy) > 0)
        {
            await Task.Delay(10);
        }
    }

    public void Resume()
    {
        var paused = _paused;
        _paused = null;
        paused?.SetResult();
    }

    /// <summary>
    /// Checks a replica's state against the responses: every acknowledged write is present once at the reported index, no
    /// rejected write is present, and there are no keys that no client wrote.
    /// </summary>
    public void Check(HostListing state)
    {
        Assert.Empty(_violations);
        var keys = new Dictionary<string, long>(state.Keys, StringComparer.Ordinal);
        Assert.Equal(keys.Count, keys.Values.Distinct().Count());
        foreach (var client in _clients.Where(static client => !client.IsLister))
        {
            var last = 0L;
            foreach (var write in client.Writes)
            {
                var isPresent = keys.Remove(write.Key, out var version);
                switch (write.Response.Outcome)
                {
                    case KnownOutcome.Done:
                        Assert.True(isPresent, $"{write.Key} was acknowledged at index {write.Response.Index}, but is lost");
                        Assert.True(
                            version == write.Response.Index,
                            $"{write.Key} was acknowledged at index {write.Response.Index}, but has version {version}");
                        Assert.True(
                            version > last, $"{write.Key} at index {version} precedes a write that was acknowledged earlier, "
                                + $"at index {last}");
                        last = version;
                        break;
                    case KnownOutcome.NotDone:
                        Assert.False(
                            isPresent,
                            $"{write.Key} was rejected ({write.Response.Status} {write.Response.Text}), but was applied at index "
                                + $"{version}");
                        break;
                }
            }
        }

        foreach (var client in _clients.Where(static client => client.IsLister))
        {
            keys.Remove(client.ListKey);
        }

        Assert.Empty(keys);
    }

    /// <summary>
    /// Checks each list of numbers against the responses to the client that appended them: the list contains every
    /// acknowledged number once, in order.
    /// </summary>
    public async Task CheckListsAsync(HostGroup group)
    {
        foreach (var client in _clients.Where(static client => client.IsLister && !client.Writes.IsEmpty))
        {
            foreach (var host in group.Hosts)
            {
                HostResponse? response = null;
                await group.EventuallyAsync(
                    async () => Assert.Equal(KnownOutcome.Done, (response = await host.Client.GetAsync(client.ListKey)).Outcome));
                var numbers = Numbers(response!.Text);
                Assert.Equal(numbers.Distinct(), numbers);
                Assert.Equal(numbers.Order(), numbers);
                Assert.Empty(
                    client.Writes.Where(static write => write.Response.Outcome == KnownOutcome.Done)
                        .Select(static write => write.Number).Except(numbers));
                Assert.Empty(
                    client.Writes.Where(static write => write.Response.Outcome == KnownOutcome.NotDone)
                        .Select(static write => write.Number).Intersect(numbers));
            }
        }
    }

    /// <summary>Checks that no writer's command appears twice in a log.</summary>
    public void Check(IEnumerable<JournalWrite> log)
    {
        var indexes = new Dictionary<string, long>(StringComparer.Ordinal);
        foreach (var write in log.Where(write => _clients.Any(
            client => !client.IsLister && write.Key.StartsWith(client.Name + "-", StringComparison.Ordinal))))
        {
            Assert.True(
                indexes.TryAdd(write.Key, write.Index),
                $"{write.Key} is in the log at {indexes[write.Key]} and again at {write.Index}");
        }
    }

    public override string ToString() =>
        $"{Acknowledged} done, {NotDone} not done, {Unknown} unknown; " + string.Join("; ", _clients
            .SelectMany(static client => client.Writes.Where(static write => write.Response.Outcome != KnownOutcome.Done))
            .GroupBy(static write => $"{write.Response.Outcome} {write.Response.Status}")
            .Select(static group => $"{group.Key}: {group.Count()}"));

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        Resume();
        await Task.WhenAll(_running);
        Array.ForEach(_hosts, static host => host.Dispose());
        _stop.Dispose();
    }

    private static int[] Numbers(string list) =>
        [.. list.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(
            static number => int.Parse(number, CultureInfo.InvariantCulture))];

    private async Task RunAsync(Client client)
    {
        while (!_stop.IsCancellationRequested)
        {
            Interlocked.Increment(ref _busy);
            try
            {
                if (_paused is null)
                {
                    await (client.IsLister ? AppendAsync(client) : WriteAsync(client));
                }
            }
            finally
            {
                Interlocked.Decrement(ref _busy);
            }

            await (_paused?.Task ?? Task.Delay(_interval));
        }
    }

    private HostClient RandomHost(Client client) => _hosts[client.Random.Next(_hosts.Length)];

    private async Task WriteAsync(Client client)
    {
        var number = client.NextNumber++;
        var key = $"{client.Name}-{number:D6}";
        var value = $"value of {key}";
        var response = await RandomHost(client).PutAsync(key, value);
        client.Add(new Write(key, number, response));
        if (response.Outcome == KnownOutcome.Done)
        {
            _acknowledged.Enqueue(Stopwatch.GetTimestamp());
        }

        if (response.Outcome == KnownOutcome.NotDone)
        {
            await Task.Delay(RejectionBackoff);
        }

        if (response.Outcome != KnownOutcome.Done || number % 8 != 0)
        {
            return;
        }

        // A linearizable read that starts after an acknowledged write must see it, on any server.
        var reader = RandomHost(client);
        var read = await reader.GetAsync(key);
        if (read.Outcome == KnownOutcome.Done && (read.Status != 200 || read.Index != response.Index || read.Text != value))
        {
            _violations.Enqueue($"{key} was acknowledged at {response.Index}, and then {reader.Id} read: {read}");
        }
    }

    private async Task AppendAsync(Client client)
    {
        var read = await RandomHost(client).GetAsync(client.ListKey);
        if (read.Outcome != KnownOutcome.Done)
        {
            return;
        }

        var list = read.Status == 200 ? read.Text : string.Empty;
        var stored = Numbers(list);
        var done = client.Writes
            .Where(static write => write.Response.Outcome == KnownOutcome.Done)
            .Select(static write => write.Number);
        if (done.Except(stored).Any())
        {
            _violations.Enqueue($"{client.ListKey} lacks numbers that were acknowledged: {read}");
        }

        var number = client.NextNumber++;
        var response = await RandomHost(client).PutAsync(
            client.ListKey, list.Length == 0 ? $"{number}" : $"{list},{number}", read.Index);
        client.Add(new Write(client.ListKey, number, response));
        await Task.Delay(20);
    }

    private sealed record Write(string Key, int Number, HostResponse Response);

    private sealed class Client(string name, bool isLister, Random random)
    {
        private readonly ConcurrentQueue<Write> _writes = new();

        public string Name => name;

        public bool IsLister => isLister;

        public Random Random => random;

        public string ListKey => $"list-{name}";

        public int NextNumber { get; set; }

        public long LastIndex { get; private set; }

        public ConcurrentQueue<Write> Writes => _writes;

        public void Add(Write write)
        {
            _writes.Enqueue(write);
            if (write.Response.Outcome == KnownOutcome.Done)
            {
                LastIndex = write.Response.Index;
            }
        }
    }
}
