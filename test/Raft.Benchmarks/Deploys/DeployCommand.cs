using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Raft.Benchmarks.Processes;
using static Raft.Benchmarks.Deploys.RegistryProcesses;

namespace Raft.Benchmarks.Deploys;

/// <summary>
/// Restarts three servers in turn under load: with the same build, with a new unique index, rolled back, and with a migration
/// that first meets a row which it cannot convert. It acts as the load balancer, and fails if a request does.
/// </summary>
internal sealed class DeployCommand(RegistryProcesses group, long rows)
{
    private const int PageSize = 20_000;
    private const int Clients = 4;

    private static readonly TimeSpan ThinkTime = TimeSpan.FromMilliseconds(20);

    private readonly int[] _inFlight = new int[group.Count];
    private volatile int _drained = -1;
    private volatile bool _hasEnded;
    private long _inserts;
    private long _visits;
    private long _failures;
    private long _longestMilliseconds;

    public static async Task<int> RunAsync(string[] arguments)
    {
        var options = new CommandOptions("deploy", arguments, "rows", "directory");
        using var group = new RegistryProcesses(options.Directory("deploy"), ProcessGroup.BenchmarkExecutable);
        return await new DeployCommand(group, options.Number("rows", 1_000_000)).RunAsync();
    }

    private async Task<int> RunAsync()
    {
        group.StartAll();
        await Task.WhenAll(Enumerable.Range(0, group.Count).Select(group.UntilReadyAsync));
        await group.AddCustomersAsync(rows);
        var load = Task.WhenAll(Enumerable.Range(0, Clients).Select(_ => LoadAsync()));
        await RollOutAsync("same build", release: 1);
        await RollOutAsync("new unique index", release: 2);
        await RollOutAsync("rollback", release: 1);
        await TryUnconvertibleRowAsync();
        await RollOutAsync("migration", release: 3);
        await RollOutAsync("same build", release: 3);
        _hasEnded = true;
        await load;

        var stored = 0L;
        for (var first = 0L; first < rows; first += PageSize)
        {
            var page = await group.PostAsync(0, $"visits?first={first}&end={first + PageSize}");
            stored += long.Parse(page, CultureInfo.InvariantCulture);
        }

        Console.WriteLine($"{_visits} visits acknowledged, {stored} stored; {_inserts} inserts; {_failures} failed");
        return _failures == 0 && stored == _visits ? 0 : 1;
    }

    private async Task RollOutAsync(string name, int release)
    {
        var seconds = new List<string>();
        for (var server = 0; server < group.Count; server++)
        {
            await RestartAsync(server, release);
            var start = Stopwatch.StartNew();
            await group.UntilReadyAsync(server);
            seconds.Add($"{start.Elapsed.TotalSeconds:0.0}");
            _drained = -1;
        }

        var backfill = Stopwatch.StartNew();
        await UntilStatusAsync(status => status.GetProperty("stateMachineVersion").GetInt32() == (release == 3 ? 1 : 0));

        // The version is appended a moment before its backfill is reported.
        await Task.Delay(10 * PollInterval);
        await UntilStatusAsync(static status => status.GetProperty("dataProgress").GetArrayLength() == 0);
        Console.WriteLine($"{name}: ready after {string.Join(", ", seconds)} s; backfilled {backfill.Elapsed.TotalSeconds:0} s "
            + $"later; longest request {Interlocked.Exchange(ref _longestMilliseconds, 0)} ms; {_failures} failed so far");
    }

    private async Task TryUnconvertibleRowAsync()
    {
        var id = rows / 2;
        await group.PostAsync(1, $"rename?id={id}&name=Mary Ann Lee");
        await RestartAsync(0, release: 3);
        await UntilAsync(async () => (await group.FindUnreadinessAsync(0))?.Contains($"{id}", StringComparison.Ordinal) != false);
        await UntilStatusAsync(static status => status.GetProperty("dataProgress").GetArrayLength() == 0);
        var reason = await group.FindUnreadinessAsync(0) ?? throw new InvalidOperationException("an unfit release became ready");
        Console.WriteLine($"unconvertible row: {reason}");
        await group.PostAsync(1, $"rename?id={id}&name=Mary Lee");
        await group.UntilReadyAsync(0);
    }

    private async Task RestartAsync(int server, int release)
    {
        _drained = server;
        await UntilAsync(() => Task.FromResult(Interlocked.Add(ref _inFlight[server], 0) == 0));
        await group.StopAsync(server);
        group.Release = release;
        group.Start(server);
    }

    private async Task LoadAsync()
    {
        while (!_hasEnded)
        {
            var server = Random.Shared.Next(group.Count);
            Interlocked.Increment(ref _inFlight[server]);
            if (server != _drained)
            {
                await SendAsync(server);
            }

            Interlocked.Decrement(ref _inFlight[server]);
            await Task.Delay(ThinkTime);
        }
    }

    private async Task SendAsync(int server)
    {
        var clock = Stopwatch.StartNew();
        try
        {
            if (Random.Shared.Next(4) == 0)
            {
                await group.PostAsync(server, $"add?first={rows + Interlocked.Increment(ref _inserts)}&count=1");
            }
            else
            {
                await group.PostAsync(server, $"visit?id={Random.Shared.NextInt64(rows)}");
                Interlocked.Increment(ref _visits);
            }
        }
        catch (HttpRequestException failure)
        {
            Interlocked.Increment(ref _failures);
            await Console.Error.WriteLineAsync($"a request to n{server + 1} failed: {failure.Message}");
        }

        lock (_inFlight)
        {
            _longestMilliseconds = Math.Max(_longestMilliseconds, clock.ElapsedMilliseconds);
        }
    }

    private Task UntilStatusAsync(Func<JsonElement, bool> condition) =>
        UntilAsync(async () => condition(await group.GetStatusAsync(0)));
}
