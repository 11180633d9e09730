using System.Globalization;

namespace Raft.Benchmarks.Load;

/// <summary>The result of a workload.</summary>
/// <param name="Operations">The number of acknowledged commands.</param>
/// <param name="Failures">The number of failed commands.</param>
/// <param name="Seconds">The measurement time.</param>
/// <param name="P50">Median latency, in milliseconds.</param>
/// <param name="P90">90th percentile latency, in milliseconds.</param>
/// <param name="P99">99th percentile latency, in milliseconds.</param>
/// <param name="P999">99.9th percentile latency, in milliseconds.</param>
/// <param name="Max">Maximum latency, in milliseconds.</param>
internal sealed record WorkloadResult(
    long Operations, long Failures, double Seconds, double P50, double P90, double P99, double P999, double Max)
{
    public double OperationsPerSecond => Operations / Seconds;

    public static WorkloadResult Of(IEnumerable<double> latencies, long failures, double seconds)
    {
        double[] sorted = [.. latencies.Order()];
        double At(double quantile) => sorted.Length == 0 ? double.NaN : sorted[(int)(quantile * (sorted.Length - 1))];
        return new WorkloadResult(sorted.Length, failures, seconds, At(0.5), At(0.9), At(0.99), At(0.999), At(1));
    }

    public string Encode() =>
        string.Create(
            CultureInfo.InvariantCulture, $"{Operations} {Failures} {Seconds:R} {P50:R} {P90:R} {P99:R} {P999:R} {Max:R}");

    /// <exception cref="RequestsFailedException">A request has failed, so the figures would mislead.</exception>
    public static WorkloadResult Decode(string text) => DecodeWithFailures(text).RequireSuccess("the workload");

    /// <exception cref="RequestsFailedException">A request has failed.</exception>
    public WorkloadResult RequireSuccess(string name) => Failures == 0
        ? this
        : throw new RequestsFailedException($"{name}: {Failures} requests failed, and {Operations} succeeded");

    public static WorkloadResult DecodeWithFailures(string text)
    {
        var parts = text.Split(' ');
        double At(int index) => double.Parse(parts[index], CultureInfo.InvariantCulture);
        return new WorkloadResult(
            long.Parse(parts[0], CultureInfo.InvariantCulture), long.Parse(parts[1], CultureInfo.InvariantCulture), At(2),
            At(3), At(4), At(5), At(6), At(7));
    }
}

/// <summary>The exception that ends a benchmark in which a request has failed.</summary>
internal sealed class RequestsFailedException(string message) : Exception(message);
