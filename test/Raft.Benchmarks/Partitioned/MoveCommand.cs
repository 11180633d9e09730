using System.Globalization;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Partitioned;

/// <summary>
/// Moves one large slot to another partition, and measures each server's memory and the write latency of other slots
/// (docs/guide/partitions.md).
/// </summary>
internal static class MoveCommand
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromHours(1);

    public static async Task<int> RunAsync(string[] options)
    {
        var commandLine = new CommandOptions("move", options, "size", "servers", "hocon", "directory");
        var size = commandLine.Bytes("size", 1L << 30) >> 20;
        using var group = new PartitionProcesses(
            commandLine.Directory("move"), (int)commandLine.Number("servers", 3), 2, commandLine.Text("hocon", string.Empty))
        {
            NodeCommand = "move-node",
        };
        group.StartAll();
        Console.WriteLine(await group[0].AskAsync($"fill {size}", WaitTimeout));
        await Task.WhenAll(group.Running.Select(static node => node.AskAsync("baseline", WaitTimeout)));
        Console.WriteLine(await group[0].AskAsync("move", WaitTimeout));
        Console.WriteLine($"peak MiB beyond the idle server and the target's own {size} MiB:");
        foreach (var node in group.Running)
        {
            var peaks = Array.ConvertAll(
                (await node.AskAsync("peaks", WaitTimeout)).Split(' '),
                static text => long.Parse(text, CultureInfo.InvariantCulture));
            Console.WriteLine(
                $"n{group.IndexOf(node) + 1}: live heap {peaks[0] - size}, working set {peaks[1] - size}; "
                    + $"garbage collection paused it for {peaks[2]} ms");
        }

        return 0;
    }
}
