using System.Diagnostics;
using System.Globalization;
using Raft.Benchmarks.Compare;
using Raft.Benchmarks.Peers;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Failover;

/// <summary>
/// Repeatedly measures the time from a kill -9 of the leader to the next commit, alternating between the implementations and
/// timeout settings.
/// </summary>
internal static class FailoverCommand
{
    private const int Servers = 3;

    /// <summary>The delay before the first kill, by which all servers have precompiled the election code.</summary>
    private static readonly TimeSpan WarmUpDelay = TimeSpan.FromSeconds(12);

    /// <summary>
    /// The delay between a server's restart and the next kill, by which the server has caught up and precompiled the election
    /// code.
    /// </summary>
    private static readonly TimeSpan RecoveryDelay = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(5);

    public static async Task<int> RunAsync(string[] options)
    {
        var line = new CommandOptions("failover", options, "times", "journal", "directory", "only");
        var times = line.Number("times", 20);
        var hocon = $"raft.storage.provider = {line.Text("journal", "files")}";
        Side[] sides =
        [
            Side.Ours(
                "ours, 150-300 ms",
                Servers,
                $"{hocon}\nraft {{ heartbeat-timeout = 150ms, election-timeout = 150ms, leader-lease-timeout = 100ms }}"),
            new(
                "DotNext, 150-300 ms (default)",
                static directory => new DotNextGroup(directory, Servers, DotNextGroup.DefaultTimeouts)),
            Side.Ours("ours, 1-2 s (default)", Servers, hocon),
            new("DotNext, 1-2 s", static directory => new DotNextGroup(directory, Servers, (1000, 2000))),
            Side.Ours("RaftClient, 10 s (default)", Servers, $"{hocon}\nbenchmark.probe-client-timeout = 10s") with
            {
                Load = Side.ByCalls,
            },
            Side.Ours("RaftClient, 500 ms", Servers, $"{hocon}\nbenchmark.probe-client-timeout = 500ms") with
            {
                Load = Side.ByCalls,
            },
        ];
        sides = [.. sides.Where(side => side.Name.Contains(line.Text("only", ""), StringComparison.Ordinal))];
        Console.WriteLine(
            $"kill -9 of the leader of {Servers} processes until a command is committed by the others, {times} times: about "
                + $"{times * sides.Length * 11 / 60.0:0} minutes");
        var results = sides.Select(static _ => new List<double>()).ToArray();
        var groups = new ProcessGroup?[sides.Length];
        try
        {
            for (var i = 0; i < sides.Length; i++)
            {
                groups[i] = sides[i].NewGroup($"{line.Directory("failover")}-{i}");
                groups[i]!.StartAll();
            }

            await Task.Delay(WarmUpDelay);
            for (var time = 1; time <= times; time++)
            {
                for (var i = 0; i < sides.Length; i++)
                {
                    results[i].Add(await KillLeaderAsync(groups[i]!, sides[i].Load == Side.ByCalls, RecoveryDelay));
                    Console.WriteLine(
                        string.Create(
                            CultureInfo.InvariantCulture,
                            $"{DateTime.Now:HH:mm:ss} {time} of {times}, {sides[i].Name}: {results[i][^1]:0} ms"));
                }
            }
        }
        finally
        {
            Array.ForEach(groups, static group => group?.Dispose());
        }

        Console.WriteLine();
        Console.WriteLine($"{"failover",-32}{"median ms",12}{"best ms",10}{"worst ms",10}");
        for (var i = 0; i < sides.Length; i++)
        {
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"{sides[i].Name,-32}{Comparison.Median(results[i]),12:0}{results[i].Min(),10:0}{results[i].Max(),10:0}"));
        }

        return 0;
    }

    public static async Task<double> KillLeaderAsync(ProcessGroup group, bool usesClient, TimeSpan rest)
    {
        var leader = group.IndexOf(await group.LeaderAsync());
        var others = group.Running.Where(node => group.IndexOf(node) != leader).ToArray();
        await StartProbesAsync(others);
        if (usesClient)
        {
            // A RaftClient commits through the old leader as long as that server is alive. So first let the client discover
            // the old leader, and start the measured probes only after the kill.
            await Task.WhenAll(others.Select(static other => FirstCommitAsync([other])));
        }

        var killedAt = Stopwatch.GetTimestamp();
        group.Kill(leader);
        await StartProbesAsync(usesClient ? others : []);
        var firstAt = await FirstCommitAsync(others);
        group.Start(leader);
        await AwaitCatchUpAsync(group, leader, rest);
        return Stopwatch.GetElapsedTime(killedAt, firstAt).TotalMilliseconds;
    }

    private static Task<string[]> StartProbesAsync(NodeProcess[] nodes) =>
        Task.WhenAll(nodes.Select(static node => node.AskAsync("probe", WaitTimeout)));

    private static async Task<long> FirstCommitAsync(NodeProcess[] nodes)
    {
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < WaitTimeout; await Task.Delay(PollInterval))
        {
            foreach (var node in nodes)
            {
                var firstAt = long.Parse(await node.AskAsync("probed", WaitTimeout), CultureInfo.InvariantCulture);
                if (firstAt > 0)
                {
                    return firstAt;
                }
            }
        }

        throw new TimeoutException($"nothing was committed within {WaitTimeout.TotalSeconds:0} s of killing the leader");
    }

    /// <summary>Waits until a restarted server has caught up with the leader.</summary>
    private static async Task AwaitCatchUpAsync(ProcessGroup group, int index, TimeSpan rest)
    {
        var target = (await (await group.LeaderAsync()).StatusAsync()).LastApplied;
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < WaitTimeout; await Task.Delay(20))
        {
            if ((await group[index].StatusAsync()).LastApplied >= target)
            {
                await Task.Delay(rest);
                return;
            }
        }

        throw new TimeoutException($"server n{index + 1} did not catch up within {WaitTimeout.TotalSeconds:0} s of its restart");
    }
}
