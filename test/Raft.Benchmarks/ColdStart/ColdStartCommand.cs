using System.Diagnostics;
using System.Net.Http.Json;
using System.Text.Json;
using Raft.Benchmarks.Compare;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.ColdStart;

/// <summary>
/// Starts three hosts of each build in alternating order, and measures the time to the first write, the writes that follow
/// over HTTP, and the memory that they take (docs/operations/capacity.md).
/// </summary>
internal static class ColdStartCommand
{
    private const int Connections = 64;
    private const int Keys = 1000;

    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(1);
    private static readonly byte[] Value = new byte[256];

    private static readonly (string Name, Func<Start, double> Of)[] Metrics =
    [
        ("First write, s", static start => start.FirstWriteSeconds),
        ("Writes", static start => start.Writes),
        ("Resident MiB, largest host", static start => start.ResidentBytes / (1024.0 * 1024)),
    ];

    public static async Task<int> RunAsync(string[] arguments)
    {
        var options = new CommandOptions("cold-start", arguments, "hosts", "rounds", "seconds", "directory");
        var hosts = options.Text("hosts", ProcessGroup.HostExecutable).Split(',');
        var duration = TimeSpan.FromSeconds(options.Number("seconds", 20));
        var starts = Array.ConvertAll(hosts, static _ => new List<Start>());
        for (var round = 0; round < options.Number("rounds", 6); round++)
        {
            foreach (var (position, host) in round % 2 == 0 ? hosts.Index() : hosts.Index().Reverse())
            {
                starts[position].Add(await MeasureAsync(options.Directory("cold-start"), host, duration));
                Console.WriteLine($"{host}: {starts[position][^1]}");
            }
        }

        Console.WriteLine("\n| Host | Metric | Median | First host : this one |\n|---|---|---|---|");
        foreach (var (position, host) in hosts.Index())
        {
            foreach (var (name, metric) in Metrics)
            {
                var ratio = RatioEstimate.Of(starts[0].Zip(starts[position], (first, other) => metric(first) / metric(other)));
                Console.WriteLine(
                    $"| {host} | {name} | {Comparison.Median(starts[position].Select(metric)):0.#} "
                        + $"| {(position == 0 ? null : ratio)} |");
            }
        }

        return 0;
    }

    private static async Task<Start> MeasureAsync(string directory, string host, TimeSpan duration)
    {
        using var group = new HostGroup(directory, HostGroup.CommandOfHost(host));
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false, ActivityHeadersPropagator = null });
        var clock = Stopwatch.StartNew();
        group.StartAll();
        foreach (var node in group.Running)
        {
            node.DiscardOutput();
        }

        while (!await TryWriteAsync(http, group.HttpPorts[0], 0))
        {
            await (clock.Elapsed < StartTimeout
                ? Task.Delay(50)
                : throw new TimeoutException($"{host} accepted no write within {StartTimeout}"));
        }

        var firstWrite = clock.Elapsed;
        var status = await http.GetFromJsonAsync<JsonElement>($"http://127.0.0.1:{group.HttpPorts[0]}/status");
        var leader = group.HttpPorts[status.GetProperty("leader").GetString()![1] - '1'];
        var writes = await Task.WhenAll(Enumerable.Range(0, Connections).Select(async connection =>
        {
            var count = 0;
            for (var key = connection; clock.Elapsed < firstWrite + duration; key += Connections)
            {
                count += await TryWriteAsync(http, leader, key % Keys) ? 1 : 0;
            }

            return count;
        }));
        return new Start(Math.Round(firstWrite.TotalSeconds, 2), writes.Sum(), group.Running.Max(static node => node.WorkingSet));
    }

    private static async Task<bool> TryWriteAsync(HttpClient http, int port, int key)
    {
        try
        {
            using var content = new ByteArrayContent(Value);
            using var response = await http.PutAsync($"http://127.0.0.1:{port}/kv/{key}", content);
            return response.IsSuccessStatusCode;
        }
        catch (HttpRequestException notListening) when (notListening.HttpRequestError == HttpRequestError.ConnectionError)
        {
            return false;
        }
    }

    private sealed record Start(double FirstWriteSeconds, long Writes, long ResidentBytes);
}
