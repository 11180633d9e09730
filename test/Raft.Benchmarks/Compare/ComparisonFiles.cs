using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Raft.Benchmarks.Compare;

/// <summary>Writes a comparison as a JSON file with every turn, and as SVG charts.</summary>
internal static class ComparisonFiles
{
    private static readonly (string Name, Func<Turn, double> Of)[] Percentiles =
    [
        ("p50", static turn => turn.Result.P50),
        ("p90", static turn => turn.Result.P90),
        ("p99", static turn => turn.Result.P99),
        ("p99.9", static turn => turn.Result.P999),
    ];

    private static readonly JsonSerializerOptions Readable = new()
    {
        WriteIndented = true,
        NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals,
    };

    /// <summary>
    /// Writes the results to <paramref name="path"/> with the extension <c>.json</c>, and the charts with the extension
    /// <c>.svg</c>.
    /// </summary>
    public static void Write(Comparison comparison, ComparedWorkload[] workloads, string path)
    {
        File.WriteAllText($"{path}.json", JsonSerializer.Serialize(
            new
            {
                Machine = new
                {
                    Environment.ProcessorCount,
                    System = RuntimeInformation.OSDescription,
                    Runtime = RuntimeInformation.FrameworkDescription,
                },
                At = DateTimeOffset.Now,
                Comparison = comparison,
            },
            Readable));
        File.WriteAllText($"{path}.svg", Picture(comparison, workloads));
    }

    private static string Picture(Comparison comparison, ComparedWorkload[] workloads)
    {
        var sides = comparison.Sides.Index().ToArray();
        var svg = new SvgPicture();
        var curve = workloads.Where(static workload => workload.IsOnCurve).OrderBy(static workload => workload.Clients).ToArray();
        if (curve.Length > 0)
        {
            svg.AddChart(
                "Throughput over outstanding commands of 256 B, ops/s",
                [.. curve.Select(static workload => $"{workload.Clients}")],
                [.. sides.Select(
                    side => new Series(
                        side.Item,
                        [.. curve.Select(
                            workload => comparison.Median(
                                side.Index, workload, static turn => turn.Result.OperationsPerSecond))]))]);
        }

        foreach (var workload in workloads)
        {
            svg.AddChart(
                $"Latency, {workload.Name}, ms",
                [.. Percentiles.Select(static percentile => percentile.Name)],
                [.. sides.Select(side => new Series(
                    side.Item,
                    [.. Percentiles.Select(percentile => comparison.Median(side.Index, workload, percentile.Of))]))]);
        }

        return svg.ToString();
    }
}
