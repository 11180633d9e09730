using System.Globalization;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Load;

/// <summary>
/// Measures a follower's memory when its state machine retains command payloads, either as the slices it received or as
/// copies.
/// </summary>
internal static class SlicesCommand
{
    private const int Bytes = 256;

    public static async Task<int> RunAsync(string[] options)
    {
        var commandLine = new CommandOptions("slices", options, "seconds", "directory");
        Console.WriteLine($"{"keeps",-10}{"as",-8}{"commands",10}{"kept MiB",10}{"heap MiB",10}");
        foreach (var (oneIn, copies) in ((int, bool)[])[(1, false), (1, true), (100, false), (100, true)])
        {
            using var group = new NodeGroup(commandLine.Directory("slices"), servers: 3, $"""
                benchmark.keeps-one-in = {oneIn}
                benchmark.copies = {(copies ? "on" : "off")}
                raft.snapshots.trailing-entries = 0
                """);
            group.StartAll();
            var leader = await group.LeaderAsync();
            await leader.AskAsync($"run 1024 {Bytes} {commandLine.Number("seconds", 5)}");

            // After a snapshot, the log no longer references any of the commands.
            var follower = group.Running.First(node => node != leader);
            await follower.AskAsync("snapshot");
            var commands = (await follower.StatusAsync()).LastApplied;
            var heap = double.Parse(await follower.AskAsync("memory"), CultureInfo.InvariantCulture);
            var kept = commands / oneIn * Bytes / (1024.0 * 1024);
            Console.WriteLine($"{$"1 in {oneIn}",-10}{(copies ? "copy" : "slice"),-8}{commands,10}{kept,10:0.0}{heap,10:0.0}");
        }

        return 0;
    }
}
