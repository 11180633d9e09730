using System.Diagnostics;
using Raft.Benchmarks.Lifecycle;
using Raft.Benchmarks.Load;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Entities;

/// <summary>
/// Backs up three servers of entities beside 16 writers, and restores them into three new ones. Needs ten times the size on disk.
/// </summary>
internal sealed class EntityBackup(string directory, string executable, long bytes) : IExperiment
{
    private const int EventBytes = 4096;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromHours(1);

    private readonly string _backup = Path.Combine(Directory.CreateDirectory(directory).FullName, "backup");

    // Filling takes longer than a turn, so the servers are kept. They are idle between turns.
    private EntityProcesses? _filled;

    public async Task<(string, double)[]> RunAsync()
    {
        _filled ??= await FillAsync();
        var leader = await _filled.LeaderAsync();
        var follower = _filled[(_filled.IndexOf(leader) + 1) % _filled.Count];
        File.Delete(_backup);
        var backup = MeasureAsync("backup", _filled, follower);
        var writes = WorkloadResult.Decode(await leader.AskAsync("write 1000000 2", WaitTimeout));
        var backupFigures = await backup;

        using var fresh = await StartAsync("fresh");
        var restoreFigures = await MeasureAsync("restore", fresh, await fresh.LeaderAsync());
        return [.. backupFigures, ("backup, the writers' p99 in its first 2 s, ms", writes.P99), .. restoreFigures];
    }

    public void Dispose()
    {
        _filled?.Dispose();
        Directory.Delete(directory, recursive: true);
    }

    private async Task<EntityProcesses> FillAsync()
    {
        var group = await StartAsync("old");
        var leader = await group.LeaderAsync();
        await leader.AskAsync($"fill {bytes / EventBytes} {EventBytes}", WaitTimeout);
        await leader.AskAsync("start writer 16");
        await leader.AskAsync("write 1000000 10");
        return group;
    }

    private async Task<EntityProcesses> StartAsync(string name)
    {
        var group = new EntityProcesses(Path.Combine(directory, name), string.Empty, executable: executable);
        group.StartAll();
        await group.LeaderAsync();
        return group;
    }

    private async Task<(string, double)[]> MeasureAsync(string command, EntityProcesses group, NodeProcess node)
    {
        group.Running.ToList().ForEach(static one => one.ResetPeakWorkingSet());
        var clock = Stopwatch.StartNew();
        await node.AskAsync($"{command} {_backup}", WaitTimeout);
        return
        [
            ($"{command}, ms", clock.Elapsed.TotalMilliseconds),
            ($"{command}, peak resident MiB", group.Running.Max(static one => one.PeakWorkingSet) >> 20),
        ];
    }
}
