using System.Diagnostics;
using Raft.Benchmarks.ColdStart;

namespace Raft.Benchmarks.Lifecycle;

/// <summary>The time in which one caller acquires and releases a lock over HTTP, at the lock group's leader.</summary>
internal sealed class HttpLocks(string directory, string executable) : IExperiment
{
    private const string Groups = "raft.groups.kv {}\nraft.groups.locks {}\nhost.lock-groups = [locks]";

    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(2);

    private readonly HttpHosts _hosts = new(new HostGroup(directory, HostGroup.CommandOfHost(executable)) { Settings = Groups });

    public async Task<(string, double)[]> RunAsync()
    {
        if (!_hosts.Group.Running.Any())
        {
            await _hosts.StartAsync();
            await HttpHosts.UntilAsync(() => _hosts.TrySendAsync(0, "locks/a", null));
            await MeasureAsync(WarmUp);
        }

        return [("lock and release, µs", (await MeasureAsync(Turn)).TotalMicroseconds)];
    }

    public void Dispose() => _hosts.Dispose();

    private async Task<TimeSpan> MeasureAsync(TimeSpan duration)
    {
        var leader = await _hosts.FindLeaderAsync("groups/locks/");
        var clock = Stopwatch.StartNew();
        var turns = 0;
        for (; clock.Elapsed < duration; turns++)
        {
            var token = (await _hosts.PostAsync(leader, "locks/a?owner=caller")).GetProperty("token");
            await _hosts.RequireAsync(leader, $"locks/a?owner=caller&token={token}", HttpMethod.Delete);
        }

        return clock.Elapsed / turns;
    }
}
