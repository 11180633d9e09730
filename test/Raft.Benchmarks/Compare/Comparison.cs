using System.Globalization;
using Raft.Benchmarks.Floor;
using Raft.Benchmarks.Load;

namespace Raft.Benchmarks.Compare;

/// <summary>One run of one workload on one of the compared implementations.</summary>
/// <param name="Side">The implementation's name.</param>
/// <param name="Workload">The workload's key.</param>
/// <param name="Result">The measurements, or null if the run failed.</param>
/// <param name="Failure">The reason for the failure, if any.</param>
internal sealed record Run(string Side, string Workload, WorkloadResult? Result, string? Failure)
{
    public int Round { get; init; }

    /// <summary>
    /// The CPU time per request, in microseconds, summed over all server processes. This is the metric least affected by a
    /// busy machine.
    /// </summary>
    public double Microseconds { get; init; }

    public string Summary => Result is null ? $"failed: {Failure}" : string.Create(
        CultureInfo.InvariantCulture,
        $"{Result.OperationsPerSecond:0}/s, p50 {Result.P50:0.00} ms, p99 {Result.P99:0.00} ms, {Microseconds:0} us of "
            + $"processor time each{(Result.Failures > 0 ? $", {Result.Failures} FAILED" : "")}");
}

/// <summary>All measurements of one <c>compare</c> command.</summary>
/// <param name="Journal">The journal type of the RaftAkka servers.</param>
/// <param name="Nodes">The number of servers per implementation.</param>
/// <param name="Seconds">The measured duration of each run.</param>
/// <param name="Sides">The names of the compared implementations: RaftAkka first, and the baseline last.</param>
internal sealed record Comparison(string Journal, int Nodes, int Seconds, string[] Sides)
{
    public string Ours => Sides[0];

    public string Theirs => Sides[^1];

    public List<Run> Runs { get; } = [];

    public List<FloorResult> Floors { get; } = [];

    /// <summary>
    /// Returns the median of a metric over the successful rounds of a workload, or NaN if all rounds failed.
    /// </summary>
    public double Median(string side, ComparedWorkload workload, Func<WorkloadResult, double> metric) => Median(
        Runs.Where(run => run.Side == side && run.Workload == workload.Key && run.Result is not null)
            .Select(run => metric(run.Result!)));

    public double MedianMicroseconds(string side, ComparedWorkload workload) =>
        Median(Runs.Where(run => run.Side == side && run.Workload == workload.Key && run.Result is not null).Select(
            static run => run.Microseconds));

    /// <summary>
    /// Returns the median of the per-round throughput ratios of RaftAkka to the baseline. Noise during a round affects both
    /// implementations, so it largely cancels out.
    /// </summary>
    public double Ratio(ComparedWorkload workload) => Median(
        Runs.Where(run => run.Workload == workload.Key).GroupBy(static run => run.Round).Select(round =>
            (Ours: round.FirstOrDefault(run => run.Side == Ours)?.Result,
                    Theirs: round.FirstOrDefault(run => run.Side == Theirs)?.Result))
        .Where(static pair => pair is { Ours: not null, Theirs: not null })
        .Select(static pair => pair.Ours!.OperationsPerSecond / pair.Theirs!.OperationsPerSecond));

    public long Failures(string side, ComparedWorkload workload) =>
        Runs.Where(run => run.Side == side && run.Workload == workload.Key).Sum(static run => run.Result?.Failures ?? 1);

    public static double Median(IEnumerable<double> values)
    {
        double[] sorted = [.. values.Order()];
        return sorted.Length == 0 ? double.NaN : (sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2;
    }
}
