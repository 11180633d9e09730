using System.Diagnostics;
using System.Security.Cryptography;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Lifecycle;

/// <summary>
/// Fills three new hosts, and times the operations that move their whole state, beside one writer. Requires Linux.
/// </summary>
internal sealed class StateTransfers(string directory, string executable, long bytes) : IExperiment
{
    private const int ValueBytes = 32 << 10;

    // The servers are idle when they use less than a tenth of a core.
    private static readonly TimeSpan IdleWindow = TimeSpan.FromMilliseconds(500);

    public async Task<(string, double)[]> RunAsync()
    {
        using var hosts = new HttpHosts(directory, executable);
        await hosts.StartAsync();
        var leader = await hosts.FindLeaderAsync();
        var follower = hosts.Next(leader);
        var backup = Path.Combine(hosts.Group.DirectoryOf(leader), "backup");
        var url = hosts.UrlOf(leader, "");
        await FillAsync(hosts, leader);

        // A bulk load may leave a snapshot due, which would otherwise fall into one of the measurements.
        for (var host = 0; host < hosts.Group.Count; host++)
        {
            await hosts.TakeSnapshotAsync(host);
        }

        return
        [
            .. await MeasureAsync("backup", () => RunCommandAsync("backup", "create", backup, "--url", url)),
            .. await MeasureAsync("check", () => RunCommandAsync("replica", "verify", "--url", url)),
            .. await MeasureAsync("empty server", () => hosts.RestartAsync(follower), prepare: WipeFollower),
            .. await MeasureAsync("restore", () => RunCommandAsync("backup", "restore", backup, "--yes", "--url", url)),
        ];

        void WipeFollower()
        {
            hosts.Group.Kill(follower);
            Directory.Delete(hosts.Group.DataDirectoryOf(follower), recursive: true);
        }

        async Task<(string, double)[]> MeasureAsync(string name, Func<Task> operation, Action? prepare = null)
        {
            prepare?.Invoke();
            await UntilIdleAsync(hosts);
            hosts.Group.Running.ToList().ForEach(static host => host.ResetPeakWorkingSet());
            var cpuBefore = hosts.Group.ProcessorTime;
            var clock = Stopwatch.StartNew();
            var latencies = await WriteDuringAsync(hosts, leader, Task.Run(operation));
            return
            [
                ($"{name}, ms", clock.Elapsed.TotalMilliseconds),
                ($"{name}, the servers' CPU ms", (hosts.Group.ProcessorTime - cpuBefore).TotalMilliseconds),
                ($"{name}, the writer's p99 ms", latencies[latencies.Length * 99 / 100]),
                ($"{name}, the longest write ms", latencies[^1]),
                ($"{name}, peak resident MiB", hosts.Group.Running.Max(static host => host.PeakWorkingSet) >> 20),
            ];
        }
    }

    public void Dispose()
    {
    }

    private async Task FillAsync(HttpHosts hosts, int leader)
    {
        await HttpHosts.UntilAsync(() => hosts.TrySendAsync(leader, "quota?size=2GiB", []));
        var value = RandomNumberGenerator.GetBytes(ValueBytes);
        await Parallel.ForAsync(0, bytes / ValueBytes, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (key, _) =>
            await HttpHosts.UntilAsync(() => hosts.TrySendAsync(leader, $"kv/k{key}", value)));
    }

    private static Task UntilIdleAsync(HttpHosts hosts) => HttpHosts.UntilAsync(async () =>
    {
        var before = hosts.Group.ProcessorTime;
        await Task.Delay(IdleWindow);
        return hosts.Group.ProcessorTime - before < IdleWindow / 10;
    });

    /// <summary>Starts a write every 10 ms regardless of the responses, and returns the sorted latencies in ms.</summary>
    private static async Task<double[]> WriteDuringAsync(HttpHosts hosts, int host, Task operation)
    {
        var writes = new List<Task<double>>();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        do
        {
            writes.Add(WriteAsync());
        }
        while (await timer.WaitForNextTickAsync() && !operation.IsCompleted);

        await operation;
        return [.. (await Task.WhenAll(writes)).Order()];

        async Task<double> WriteAsync()
        {
            var clock = Stopwatch.StartNew();
            await HttpHosts.UntilAsync(() => hosts.TrySendAsync(host, "kv/a", [1]));
            return clock.Elapsed.TotalMilliseconds;
        }
    }

    private Task RunCommandAsync(params string[] arguments) =>
        Task.Factory.StartNew(
            () => ProcessGroup.RunCommand(executable, arguments),
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
}
