using System.Globalization;

namespace Raft.Benchmarks.Compare;

/// <summary>Prints a comparison as a console table.</summary>
internal static class ComparisonTable
{
    public static void Write(Comparison comparison, ComparedWorkload[] workloads, TextWriter output)
    {
        void Line(string text) => output.WriteLine(text);
        Line($"");
        Line(
            $"{"workload",-25}{"",-10}{"ops/s",10}{"MB/s",8}{"p50 ms",9}{"p90 ms",9}{"p99 ms",9}{"p99.9",9}"
                + $"{"cpu us",9}{"failed",8}{"ratio",9}");
        foreach (var workload in workloads)
        {
            foreach (var side in comparison.Sides)
            {
                var perSecond = comparison.Median(side, workload, static result => result.OperationsPerSecond);
                var isOurs = side == comparison.Ours;
                var ratio = isOurs ? comparison.Ratio(workload).ToString("0.00", CultureInfo.InvariantCulture) : "";
                Line(
                    $"{(isOurs ? workload.Name : ""),-25}{side,-10}{perSecond,10:0}{perSecond * workload.Bytes / 1e6,8:0.0}"
                        + $"{comparison.Median(side, workload, static result => result.P50),9:0.00}"
                        + $"{comparison.Median(side, workload, static result => result.P90),9:0.00}"
                        + $"{comparison.Median(side, workload, static result => result.P99),9:0.00}"
                        + $"{comparison.Median(side, workload, static result => result.P999),9:0.00}"
                        + $"{comparison.MedianMicroseconds(side, workload),9:0.0}"
                        + $"{comparison.Failures(side, workload),8}{ratio,9}");
            }
        }

        if (comparison.Floors.Count > 0 && workloads.FirstOrDefault(static workload => workload.Key == "1") is { } single)
        {
            var roundTrip = Comparison.Median(comparison.Floors.Select(static floor => floor.RoundTrip));
            var append = Comparison.Median(comparison.Floors.Select(static floor => floor.Append));
            var quorum = Comparison.Median(comparison.Floors.Select(static floor => floor.Quorum));
            var p50 = comparison.Median(comparison.Ours, single, static result => result.P50);
            Line($"");
            Line(
                $"the floor: {quorum:0.000} ms until a majority of the processes has appended and synced the same bytes, without "
                    + $"Raft; p50 of our single client is {p50 / quorum:0.00} times that");
            Line($"(one Akka.Remote round trip: {roundTrip:0.000} ms; one append and fdatasync alone: {append:0.000} ms)");
        }
    }
}
