using System.Diagnostics;
using System.Globalization;
using Raft.Benchmarks.Load;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Snapshots;

/// <summary>
/// Benchmarks snapshots of a large key-value state: the effect of taking one on concurrent writers, and the time and memory
/// needed to install one on an empty follower. Then measures the effect of a consistency check on all three servers.
/// </summary>
internal static class SnapshotCommand
{
    private const int Clients = 64;
    private const int CommandBytes = 256;
    private const int CheckRounds = 3;

    public static async Task<int> RunAsync(string[] options)
    {
        var line = new CommandOptions("snapshot", options, "size", "value", "journal", "directory", "seconds");
        var size = line.Bytes("size", 1L << 30);
        var value = line.Bytes("value", 4096);
        var seconds = line.Number("seconds", 15);
        var keys = size / value;
        using var group = new NodeGroup(
            line.Directory("snapshot"),
            servers: 3,
            $$"""
            benchmark.state-machine = key-value
            raft {
              # A machine that is busy otherwise must not cost an election in the midst of it.
              heartbeat-timeout = 5s, election-timeout = 5s, leader-lease-timeout = 5s
              storage.provider = {{line.Text("journal", "files")}}
              integrity { check-interval = 0s, scrub-interval = 0s }
              snapshots {
                interval = 1h, threshold-entries = 1000000000, threshold-bytes = 1000GiB
                trailing-entries = 1000, trailing-bytes = 4MiB
              }
            }
            """);

        // A new group bootstraps only when all its servers are up. One follower is then stopped, so that it misses the whole
        // state.
        group.StartAll();
        var leader = await group.LeaderAsync();
        var absent = (group.IndexOf(leader) + 1) % group.Count;
        while ((await group[absent].StatusAsync()).LastApplied == 0)
        {
            await Task.Delay(20);
        }

        // The state exceeds the default quota. Lift it while all members are up, which the first change of a quota requires.
        await leader.AskAsync("lift-quota");
        await group.StopAsync(absent);
        var clock = Stopwatch.StartNew();
        Write($"filled: {await leader.AskAsync($"fill {keys} {value}")} keys of {value} B in {clock.Elapsed.TotalSeconds:0} s");

        // The first snapshot compacts the log entries written while filling the store.
        Write($"first snapshot: {await leader.AskAsync("snapshot")}");
        Write($"leader's live memory with the state: {await MemoryAsync(leader):0} MiB");

        var baseline = WorkloadResult.Decode(await leader.AskAsync($"run {Clients} {CommandBytes} {seconds}"));
        var response = (await leader.AskAsync($"run-snapshot {Clients} {CommandBytes}")).Split('|');
        var during = WorkloadResult.Decode(response[0]);
        Write(
            $"{Clients} clients without a snapshot: {baseline.OperationsPerSecond:0}/s, p50 {baseline.P50:0.00} ms, p99 "
                + $"{baseline.P99:0.00} ms");
        Write(
            $"{Clients} clients during one:        {during.OperationsPerSecond:0}/s, p50 {during.P50:0.00} ms, p99 "
                + $"{during.P99:0.00} ms (x{during.P99 / baseline.P99:0.0}); {response[1]}");

        var before = await MemoryAsync(leader);
        clock.Restart();
        var follower = group.Start(absent);
        var target = (await leader.StatusAsync()).CommitIndex;
        var (leaderPeak, followerPeak) = (before, 0.0);
        while ((await follower.StatusAsync()).LastApplied < target)
        {
            leaderPeak = Math.Max(leaderPeak, await MemoryAsync(leader));
            followerPeak = Math.Max(followerPeak, await MemoryAsync(follower));
            await Task.Delay(250);
        }

        var elapsed = clock.Elapsed;
        Write($"installed on an empty follower in {elapsed.TotalSeconds:0.0} s ({size / elapsed.TotalSeconds / 1e6:0} MB/s)");
        Write(
            $"leader's live memory: {before:0} MiB before, "
                + $"{leaderPeak:0} MiB at peak during the transfer (+{leaderPeak - before:0})");
        var withState = await MemoryAsync(follower);
        Write(
            $"follower's live memory: {followerPeak:0} MiB at peak during the transfer, {withState:0} MiB with the state "
                + $"(+{Math.Max(0, followerPeak - withState):0})");
        for (var round = 0; round < CheckRounds; round++)
        {
            baseline = WorkloadResult.Decode(await leader.AskAsync($"run {Clients} {CommandBytes} {seconds}"));
            response = (await leader.AskAsync($"run-check {Clients} {CommandBytes}")).Split('|');
            during = WorkloadResult.Decode(response[0]);
            Write(
                $"without a check {baseline.OperationsPerSecond:0}/s, p99 {baseline.P99:0.00} ms; during one "
                    + $"{during.OperationsPerSecond:0}/s, p99 {during.P99:0.00} ms (x{during.P99 / baseline.P99:0.00}); "
                    + $"{response[1]} after {during.Seconds:0.0} s");
        }

        return 0;
    }

    /// <summary>Returns the size of the live objects on the managed heap, in MiB.</summary>
    private static async Task<double> MemoryAsync(NodeProcess node) =>
        double.Parse(await node.AskAsync("memory"), CultureInfo.InvariantCulture);

    private static void Write(string text) => Console.WriteLine(text);
}
