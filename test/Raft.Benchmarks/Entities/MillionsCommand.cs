using System.Diagnostics;
using Raft.Benchmarks.Load;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Entities;

/// <summary>
/// Writes millions of events to a group of three servers, and measures disk usage, memory, the restart time after a kill, and
/// the catch-up time of an empty server.
/// </summary>
internal static class MillionsCommand
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromHours(1);

    public static async Task<int> RunAsync(string[] arguments)
    {
        var options = new CommandOptions("millions", arguments, "directory", "entities", "events", "hocon");
        var (entities, events) = (options.Number("entities", 1_000_000), options.Number("events", 10));
        using var group = new EntityProcesses(options.Directory("millions"), options.Text("hocon", string.Empty));
        group.StartAll();
        var leader = await group.LeaderAsync();
        var follower = (group.IndexOf(leader) + 1) % group.Count;
        Console.WriteLine($"{entities:N0} entities get {events} events of 256 B each, in random order, 500 in a command.\n");
        Console.WriteLine("| events | events/s | slowest command | a follower's files | its memory |\n|---|---|---|---|---|");
        for (var number = 1; number <= events; number++)
        {
            var result = WorkloadResult.Decode(await leader.AskAsync($"append {entities} {number}", WaitTimeout));
            Console.WriteLine($"| {entities * number:N0} | {result.OperationsPerSecond:N0} | {result.Max:N0} ms | {Files()} | "
                + $"{await group[follower].AskAsync("memory")} |");
        }

        var last = await leader.AskAsync("position");
        await AwaitAllEventsAsync(group[follower]);
        await RestartAsync("After kill -9", losesDisk: false);
        await RestartAsync("With an empty disk", losesDisk: true);
        Console.WriteLine($"\nThe memory of the leader, which also generated the load: {await leader.AskAsync("memory")}.");
        return 0;

        string Files() =>
            $"{group.BytesOf(follower, "*") >> 20:N0} MiB (database {group.BytesOf(follower, "entities.db") >> 20:N0}, "
            + $"its log {group.BytesOf(follower, "entities.db-wal") >> 20:N0})";

        async Task RestartAsync(string title, bool losesDisk)
        {
            group.Kill(follower);
            if (losesDisk)
            {
                Directory.Delete(group.DirectoryOf(follower), recursive: true);
            }

            var node = group.Start(follower);
            var time = await AwaitAllEventsAsync(node);
            var sample = Math.Min(entities, 1000);
            if (await node.AskAsync($"start entity {sample}") is var recovered && recovered != $"{sample * events}")
            {
                throw new InvalidOperationException($"{recovered} events were recovered instead of {sample * events}");
            }

            Console.WriteLine($"\n{title} the follower serves all events {time.TotalSeconds:F1} s after its process began. "
                + $"Memory: {await node.AskAsync("memory")}. Files: {Files()}.");
        }

        async Task<TimeSpan> AwaitAllEventsAsync(NodeProcess node)
        {
            var clock = Stopwatch.StartNew();
            using var timeout = new CancellationTokenSource(WaitTimeout);
            while (await node.AskAsync("position") != last)
            {
                await Task.Delay(50, timeout.Token);
            }

            return clock.Elapsed;
        }
    }
}
