using System.Diagnostics;

namespace Raft.Benchmarks.Lifecycle;

/// <summary>The time from the start of three killed hosts to their first write.</summary>
internal sealed class FullRestart(HttpHosts hosts) : IExperiment
{
    public async Task<(string, double)[]> RunAsync()
    {
        if (!hosts.Group.Running.Any())
        {
            await hosts.StartAsync();
        }

        // The kill comes during writes, so the logs may differ.
        var writes = Task.WhenAll(Enumerable.Range(0, 50).Select(key => hosts.TrySendAsync(0, $"kv/{key}", [1])));
        await Task.Delay(10);
        for (var host = 0; host < hosts.Group.Count; host++)
        {
            hosts.Group.Kill(host);
        }

        await writes;
        var clock = Stopwatch.StartNew();
        await hosts.StartAsync();
        return [("first write, ms", clock.Elapsed.TotalMilliseconds)];
    }

    public void Dispose() => hosts.Dispose();
}
