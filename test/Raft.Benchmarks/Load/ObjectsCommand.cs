using System.Globalization;
using Raft.Actors.Model;
using Raft.Actors.Serialization;
using Raft.Benchmarks.Compare;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Load;

/// <summary>
/// Measures the cost of object commands. Compares records serialized as JSON and with Hyperion against raw bytes of the same
/// length as the JSON.
/// </summary>
internal static class ObjectsCommand
{
    private const int Servers = 3;

    // Long enough for JIT compilation to finish.
    private const int WarmUpSeconds = 10;

    private static readonly (string Name, PayloadFormat Format)[] Formats =
        [("bytes", PayloadFormat.Bytes), ("json", PayloadFormat.Json), ("hyperion", PayloadFormat.Hyperion)];

    public static async Task<int> RunAsync(string[] options)
    {
        var commandLine = new CommandOptions("objects", options, "seconds", "rounds", "directory");
        var (seconds, rounds) = (commandLine.Number("seconds", 10), commandLine.Number("rounds", 3));
        Console.WriteLine($"{Servers} processes on loopback, clients in the leader's process, medians of {rounds} rounds");
        Console.WriteLine($"{"clients",-9}{"commands",-10}{"bytes",7}{"ops/s",10}{"p50 ms",9}{"p99 ms",9}{"cpu us",9}");
        foreach (var clients in (int[])[1, 64, 1024])
        {
            var runs = Formats.ToDictionary(static form => form.Name, static _ => new List<Run>());
            for (var round = 0; round < rounds; round++)
            {
                foreach (var (name, format) in Formats)
                {
                    runs[name].Add(await MeasureAsync(commandLine.Directory("objects"), clients, format, seconds));
                }
            }

            foreach (var (name, format) in Formats)
            {
                double Median(Func<Run, double> metric) => Comparison.Median(runs[name].Select(metric));
                Console.WriteLine(string.Create(
                    CultureInfo.InvariantCulture,
                    $"{clients,-9}{name,-10}{GetEncodedLength(format),7}"
                        + $"{Median(static run => run.Result.OperationsPerSecond),10:0}"
                        + $"{Median(static run => run.Result.P50),9:0.00}{Median(static run => run.Result.P99),9:0.00}"
                        + $"{Median(static run => run.Microseconds),9:0.0}"));
            }
        }

        return 0;
    }

    private static int GetEncodedLength(PayloadFormat format) => new PayloadCodec(
        [typeof(Booking), typeof(Position)], formats: format == PayloadFormat.Bytes ? PayloadFormat.Json : format)
        .Encode(Booking.Sample).Length;

    private static async Task<Run> MeasureAsync(string directory, int clients, PayloadFormat format, long seconds)
    {
        using var group = new NodeGroup(directory, Servers, format == PayloadFormat.Bytes ? string.Empty : $"""
            raft.types = ["{typeof(Booking).AssemblyQualifiedName}", "{typeof(Position).AssemblyQualifiedName}"]
            raft.object-formats = [{format.ToString().ToLowerInvariant()}]
            benchmark.commands = objects
            """);
        group.StartAll();
        var leader = await group.LeaderAsync();
        await leader.AskAsync($"run {clients} {GetEncodedLength(format)} {WarmUpSeconds}");
        var (from, before) = ((await leader.StatusAsync()).CommitIndex, await GetCpuMicrosecondsAsync());
        var result = WorkloadResult.Decode(await leader.AskAsync(
            string.Create(CultureInfo.InvariantCulture, $"run {clients} {GetEncodedLength(format)} {seconds}")));
        var commands = (await leader.StatusAsync()).CommitIndex - from;
        return new Run(result, (await GetCpuMicrosecondsAsync() - before) / commands);

        async Task<double> GetCpuMicrosecondsAsync()
        {
            var used = await Task.WhenAll(group.Running.Select(static node => node.AskAsync("resources")));
            return used.Sum(static usage => ProcessResourceUsage.Decode(usage).Microseconds);
        }
    }

    /// <summary>The result of one benchmark run with one command format.</summary>
    /// <param name="Result">The clients' measurements.</param>
    /// <param name="Microseconds">The CPU time of all processes per command, excluding startup.</param>
    private sealed record Run(WorkloadResult Result, double Microseconds);
}
