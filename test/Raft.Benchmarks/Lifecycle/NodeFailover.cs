using System.Diagnostics;
using Raft.Benchmarks.Entities;
using Raft.Benchmarks.Failover;
using Raft.Benchmarks.Load;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Lifecycle;

/// <summary>The pause after a leader is killed, for a client of bytes or records, or for an entity.</summary>
internal sealed class NodeFailover(string kind, string directory, string executable) : IExperiment
{
    private const string UsesClient = "benchmark.probe-client-timeout = 10s";

    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(1);

    private readonly ProcessGroup _group = kind switch
    {
        "client" => new NodeGroup(directory, 3, UsesClient, executable),
        "records" => new NodeGroup(directory, 3, $"{UsesClient}\n{Booking.TypedSettings}", executable),
        _ => new EntityProcesses(directory, string.Empty, executable: executable),
    };

    public async Task<(string, double)[]> RunAsync()
    {
        if (!_group.Running.Any())
        {
            _group.StartAll();
        }

        return _group switch
        {
            EntityProcesses => [("write pause, ms", await KillBesideEntityAsync())],
            _ => [("write pause, ms", await FailoverCommand.KillLeaderAsync(_group, usesClient: true, Rest))],
        };
    }

    public void Dispose() => _group.Dispose();

    private async Task<double> KillBesideEntityAsync()
    {
        var leader = _group.IndexOf(await _group.LeaderAsync());
        var follower = _group[(leader + 1) % _group.Count];
        await follower.AskAsync($"start {Guid.NewGuid():N} 1");
        await follower.AskAsync("write 200 30");
        var clock = Stopwatch.StartNew();
        _group.Kill(leader);

        // The count includes the earlier events, so this writes one more.
        await follower.AskAsync("write 201 30");
        var pause = clock.Elapsed.TotalMilliseconds;
        var restarted = _group.Start(leader);
        await HttpHosts.UntilAsync(async () => await restarted.AskAsync("position") != "-1");
        await Task.Delay(Rest);
        return pause;
    }
}
