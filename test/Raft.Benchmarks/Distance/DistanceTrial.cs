using System.Collections.Concurrent;
using System.Diagnostics;
using System.Security.Cryptography;
using System.Text;
using Raft.Benchmarks.Compare;
using Raft.Benchmarks.Lifecycle;

namespace Raft.Benchmarks.Distance;

/// <summary>One turn of one side: a new group, whose callers are beside their server.</summary>
internal sealed class DistanceTrial(DistantGroup group, TimeSpan roundTrip) : IDisposable
{
    private const int MiB = 1 << 20;
    private const int LargeValue = 256 << 10;
    private const int LargeWriters = 32;

    private static readonly TimeSpan LoadTime = TimeSpan.FromSeconds(2);

    // Until the runtime has optimized this path, its compiler competes with the servers for the cores.
    private static readonly TimeSpan WatchWarmUpTime = TimeSpan.FromSeconds(20);

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false, ActivityHeadersPropagator = null });
    private int _leader;

    private int Follower => (_leader + 1) % group.Count;

    public async Task StartAsync()
    {
        group.StartAll();
        group.Running.ToList().ForEach(static server => server.DiscardOutput());
        for (var server = 0; server < group.Count; server++)
        {
            await HttpHosts.UntilAsync(() => TrySendAsync(group.NewPut(server, "a", [1])));
            _leader = await group.IsLeaderAsync(_http, server) ? server : _leader;
        }

        if (group.NewQuota(_leader) is { } quota)
        {
            await SendAsync(quota);
        }

        // This lets the runtime compile what follows.
        foreach (var server in new[] { _leader, Follower })
        {
            await MeasureRoundTripsAsync(64, () => group.NewPut(server, "a", [1]));
            await MeasureRoundTripsAsync(64, () => group.NewGet(server, "a"));
        }
    }

    public async Task<(string, double)[]> MeasureRequestsAsync() =>
    [
        ("16 readers at the leader, round trips", await MeasureRoundTripsAsync(16, () => group.NewGet(_leader, "a"))),
        ("16 readers at a follower, round trips", await MeasureRoundTripsAsync(16, () => group.NewGet(Follower, "a"))),
        ("1 reader at a follower, round trips", await MeasureRoundTripsAsync(1, () => group.NewGet(Follower, "a"))),
        ("16 writers at the leader, round trips", await MeasureRoundTripsAsync(16, () => group.NewPut(_leader, "a", [1]))),
        ("16 writers at a follower, round trips", await MeasureRoundTripsAsync(16, () => group.NewPut(Follower, "a", [1]))),
    ];

    public async Task<(string, double)> MeasureWatchAsync()
    {
        using var request = group.NewWatch(Follower, "w");
        using var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        using var lines = new StreamReader(await response.EnsureSuccessStatusCode().Content.ReadAsStreamAsync());
        for (var warmUp = Stopwatch.StartNew(); warmUp.Elapsed < WatchWarmUpTime;)
        {
            await MeasureChangeAsync(TimeSpan.FromMilliseconds(5));
        }

        List<double> times = [];
        while (times.Count < 41)
        {
            // An idle group has no later entries that could carry the commit index.
            times.Add(await MeasureChangeAsync(TimeSpan.FromMilliseconds(70) + roundTrip));
        }

        return ("from a write to a follower's watch, ms", Comparison.Median(times));

        async Task<double> MeasureChangeAsync(TimeSpan pause)
        {
            await Task.Delay(pause);
            var value = RandomNumberGenerator.GetItems<byte>("0123456789"u8, 12);
            var clock = Stopwatch.StartNew();
            var write = SendAsync(group.NewPut(_leader, "w", value));
            string line;
            do
            {
                line = await lines.ReadLineAsync() ?? throw new InvalidOperationException("the watch has ended");
            }
            while (!line.Contains(Convert.ToBase64String(value), StringComparison.Ordinal));
            var time = clock.Elapsed.TotalMilliseconds;
            await write;
            return time;
        }
    }

    /// <summary>Fills the group with large values.</summary>
    /// <param name="bytes">Their total size.</param>
    /// <param name="isText">Whether they are records in text, rather than random bytes.</param>
    public async Task<(string, double)> MeasureLargeWritesAsync(long bytes, bool isText)
    {
        var values = Enumerable.Range(0, LargeWriters)
            .Select(_ => isText ? NewText() : RandomNumberGenerator.GetBytes(LargeValue)).ToList();
        var each = (int)(bytes / LargeValue / LargeWriters);
        var clock = Stopwatch.StartNew();
        await Task.WhenAll(values.Select(async (value, writer) =>
        {
            for (var number = 0; number < each; number++)
            {
                await SendAsync(group.NewPut(_leader, $"k{writer}-{number}", value));
            }
        }));
        return ("32 writers of 256 KiB, MiB/s", (double)each * LargeWriters * LargeValue / MiB / clock.Elapsed.TotalSeconds);
    }

    /// <summary>Measures the time from the start of a follower with an empty disk until it has caught up.</summary>
    public async Task<(string, double)> MeasureCatchUpAsync()
    {
        const string name = "an empty server fetches the state, s";
        if (!group.ReplacesDisks)
        {
            return (name, double.NaN);
        }

        group.Kill(Follower);
        Directory.Delete(group.DirectoryOf(Follower), recursive: true);
        var clock = Stopwatch.StartNew();
        group.Start(Follower).DiscardOutput();
        await HttpHosts.UntilAsync(() => TrySendAsync(new(HttpMethod.Get, $"{group.UrlOf(Follower)}/health/ready")));
        return (name, clock.Elapsed.TotalSeconds);
    }

    public void Dispose()
    {
        _http.Dispose();
        group.Dispose();
    }

    private static byte[] NewText()
    {
        var records = Enumerable.Range(0, LargeValue / 40).Select(static number =>
            $$"""{"order":{{number}},"customer":{{RandomNumberGenerator.GetInt32(100_000)}},"status":"shipped"},""");
        return Encoding.UTF8.GetBytes(string.Concat(records))[..LargeValue];
    }

    /// <summary>Returns the median time of a request. The callers start at different times of a round trip.</summary>
    private async Task<double> MeasureRoundTripsAsync(int callers, Func<HttpRequestMessage> newRequest)
    {
        ConcurrentBag<double> times = [];
        var clock = Stopwatch.StartNew();
        await Task.WhenAll(Enumerable.Range(0, callers).Select(async caller =>
        {
            await Task.Delay(roundTrip * caller / callers);
            while (clock.Elapsed is var start && start < LoadTime)
            {
                await SendAsync(newRequest());
                times.Add((clock.Elapsed - start) / roundTrip);
            }
        }));
        return Comparison.Median(times);
    }

    private async Task SendAsync(HttpRequestMessage request)
    {
        using (request)
        {
            using var response = await _http.SendAsync(request);
            if (!response.IsSuccessStatusCode)
            {
                throw new HttpRequestException($"{request.RequestUri} failed: {await response.Content.ReadAsStringAsync()}");
            }
        }
    }

    private async Task<bool> TrySendAsync(HttpRequestMessage request)
    {
        try
        {
            await SendAsync(request);
            return true;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
