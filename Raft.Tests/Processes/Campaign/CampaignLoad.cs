using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes.Campaign;

/// <summary>
/// Writers, readers and watchers that record all that they do. Each writer and reader keeps to one server. If they chose servers
/// at random, they would all soon wait for a deposed leader, and nobody would write to its successor while it serves reads.
/// </summary>
internal sealed class CampaignLoad : IAsyncDisposable
{
    public static readonly ImmutableArray<string> Keys = ["a", "b"];

    public static readonly ImmutableDictionary<EventKind, string> Consistencies = new Dictionary<EventKind, string>
    {
        [EventKind.LinearizableRead] = "linearizable",
        [EventKind.FollowerRead] = "follower",
        [EventKind.LeaseRead] = "lease",
        [EventKind.BoundedRead] =
            FormattableString.Invariant($"bounded&max-staleness-ms={HistoryJudge.MaxStaleness.TotalMilliseconds}"),
        [EventKind.StaleRead] = "stale",
    }.ToImmutableDictionary();

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ThinkTime = TimeSpan.FromMilliseconds(20);

    private readonly long _start = Stopwatch.GetTimestamp();
    private readonly CancellationTokenSource _stop = new();
    private readonly HostClient[] _hosts;
    private readonly List<Task> _running = [];
    private int _lastValue;

    public CampaignLoad(IReadOnlyList<HostProcess> hosts)
    {
        _hosts = [.. hosts.Select(static host => host.NewClient(RequestTimeout))];
        EventKind[] otherReads = [.. Consistencies.Keys.Where(static kind => kind != EventKind.LeaseRead).Order()];
        foreach (var host in _hosts)
        {
            Repeat(random => WriteAsync($"writer-{host.Id}", host, Pick(random, Keys)));
            Repeat(random => ReadAsync($"lease-reader-{host.Id}", host, Pick(random, Keys), EventKind.LeaseRead));
            Repeat(random => ReadAsync($"reader-{host.Id}", host, Pick(random, Keys), Pick(random, otherReads)));
            _running.Add(Task.Run(() => WatchAsync(host)));
        }
    }

    public ConcurrentQueue<CampaignEvent> History { get; } = new();

    /// <summary>The time since the campaign began, in microseconds.</summary>
    public long Now => (long)Stopwatch.GetElapsedTime(_start).TotalMicroseconds;

    public static T Pick<T>(Random random, IReadOnlyList<T> choices) => choices[random.Next(choices.Count)];

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_running);
        Array.ForEach(_hosts, static host => host.Dispose());
        _stop.Dispose();
    }

    private void Repeat(Func<Random, Task> call)
    {
        var random = new Random(TestSeed.Value + _running.Count);
        _running.Add(Task.Run(async () =>
        {
            while (!_stop.IsCancellationRequested)
            {
                await call(random);
                await Task.Delay(ThinkTime);
            }
        }));
    }

    private async Task WriteAsync(string client, HostClient host, string key)
    {
        var value = Interlocked.Increment(ref _lastValue).ToString(CultureInfo.InvariantCulture);
        var call = Now;
        var response = await host.PutAsync(key, value);
        History.Enqueue(new(EventKind.Write, client, host.Id, call, Now)
        {
            Outcome = response.Outcome,
            Key = key,
            Value = value,
            Version = response.Outcome == KnownOutcome.Done ? response.Index : 0,
        });
    }

    private async Task ReadAsync(string client, HostClient host, string key, EventKind kind)
    {
        var call = Now;
        var response = await host.GetAsync(key, Consistencies[kind]);
        History.Enqueue(new(kind, client, host.Id, call, Now)
        {
            Outcome = response.Outcome,
            Key = key,
            Value = response.Status == 200 ? response.Text : null,
            Version = response.Status == 200 ? response.Index : 0,
        });
    }

    /// <summary>Watches all keys, and resumes on the next server whenever a stream ends.</summary>
    private async Task WatchAsync(HostClient first)
    {
        var client = $"watcher-{first.Id}";
        var position = 0L;
        for (var turn = Array.IndexOf(_hosts, first); !_stop.IsCancellationRequested; turn++)
        {
            var host = _hosts[turn % _hosts.Length];
            var call = Now;
            var isCompacted = await host.WatchAsync(position + 1, OnPut, _stop.Token) == 410;
            if (isCompacted && await host.GetAsync(Keys[0]) is { Status: 200, Index: var version } && version > position)
            {
                position = version;
                History.Enqueue(new(EventKind.WatchStart, client, host.Id, call, Now) { Version = version });
            }

            await Task.Delay(ThinkTime);

            void OnPut(JsonElement change)
            {
                position = change.GetProperty("index").GetInt64();
                History.Enqueue(new(EventKind.Change, client, host.Id, call, Now)
                {
                    Key = change.GetProperty("key").GetString(),
                    Value = Utf8.Text(change.GetProperty("value").GetBytesFromBase64()),
                    Version = position,
                });
            }
        }
    }
}
