using Raft.Benchmarks.Load;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Compare;

/// <summary>One turn of one side.</summary>
/// <param name="Side">The side's position in <see cref="Comparison.Sides"/>.</param>
/// <param name="Workload">The workload's key.</param>
/// <param name="Number">The turn's number. Turns of different sides with the same number ran one after the other.</param>
/// <param name="Result">The clients' measurements.</param>
/// <param name="Cost">The resources used per request.</param>
internal sealed record Turn(int Side, string Workload, int Number, WorkloadResult Result, ResourceUsage Cost);

/// <summary>All measurements of one <c>compare</c> command.</summary>
/// <param name="Sides">The names of the sides. Ratios relate the first one to each of the others.</param>
internal sealed record Comparison(string[] Sides)
{
    public List<Turn> Turns { get; } = [];

    public static double Median(IEnumerable<double> values)
    {
        double[] sorted = [.. values.Order()];
        return sorted.Length == 0 ? double.NaN : (sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2;
    }

    public double Median(int side, ComparedWorkload workload, Func<Turn, double> metric) =>
        Median(TurnsOf(side, workload).Select(metric));

    /// <summary>Relates the first side to another one turn by turn, so that noise that affects both cancels out.</summary>
    public RatioEstimate Ratio(int side, ComparedWorkload workload, Func<Turn, double> metric) =>
        RatioEstimate.Of(TurnsOf(0, workload).Join(
            TurnsOf(side, workload), static turn => turn.Number, static turn => turn.Number,
            (first, other) => metric(first) / metric(other)));

    public IEnumerable<Turn> TurnsOf(int side, ComparedWorkload workload) =>
        Turns.Where(turn => turn.Side == side && turn.Workload == workload.Key);
}
