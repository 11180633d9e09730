namespace Raft.Benchmarks.Compare;

/// <summary>Prints a comparison as a Markdown table.</summary>
internal static class ComparisonTable
{
    public static void Write(Comparison comparison, ComparedWorkload[] workloads, TextWriter output)
    {
        output.WriteLine(
            $"\n| Workload | Side | ops/s | {comparison.Sides[0]} : side | p50, p99 ms | CPU µs | Switches | Flushes "
                + "| Bytes |\n|---|---|---|---|---|---|---|---|---|");
        foreach (var workload in workloads)
        {
            foreach (var (side, name) in comparison.Sides.Index())
            {
                double Median(Func<Turn, double> metric) => comparison.Median(side, workload, metric);
                var ratio = side == 0 ? null : comparison.Ratio(side, workload, static turn => turn.Result.OperationsPerSecond);
                output.WriteLine(
                    $"| {(side == 0 ? workload.Name : string.Empty)} | {name} "
                        + $"| {Median(static turn => turn.Result.OperationsPerSecond):N0} | {ratio} "
                        + $"| {Median(static turn => turn.Result.P50):0.0#}, {Median(static turn => turn.Result.P99):0.0} "
                        + $"| {Median(static turn => turn.Cost.CpuMicroseconds):0.0} "
                        + $"| {Median(static turn => turn.Cost.ContextSwitches):0.00} "
                        + $"| {Median(static turn => turn.Cost.DiskFlushes):0.000} "
                        + $"| {Median(static turn => turn.Cost.AllocatedBytes):N0} |");
            }
        }

        output.WriteLine(
            "\nMedians of the turns; ratios with a 95% interval. CPU time, switches, flushes and bytes are per request.");
    }
}
