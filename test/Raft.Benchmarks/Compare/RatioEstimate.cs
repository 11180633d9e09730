using System.Globalization;

namespace Raft.Benchmarks.Compare;

/// <summary>The median of paired ratios, with a confidence interval of at least 95%.</summary>
/// <param name="Median">The median, or NaN without a ratio.</param>
/// <param name="Low">The interval's lower bound, or NaN with fewer than six ratios.</param>
/// <param name="High">The interval's upper bound, or NaN with fewer than six ratios.</param>
internal sealed record RatioEstimate(double Median, double Low, double High)
{
    private const double TailProbability = 0.025;

    /// <summary>
    /// Estimates by order statistics (the sign test), which assume no distribution: a disk stall makes outliers of any size.
    /// </summary>
    public static RatioEstimate Of(IEnumerable<double> ratios)
    {
        double[] sorted = [.. ratios.Where(double.IsFinite).Order()];
        var (count, rank) = (sorted.Length, 0);

        // The number of ratios below the true median is binomial with p = 1/2.
        var probability = Math.Pow(0.5, count);
        for (var tail = probability; tail <= TailProbability; tail += probability)
        {
            probability *= (double)(count - rank) / ++rank;
        }

        return rank == 0
            ? new(Comparison.Median(sorted), double.NaN, double.NaN)
            : new(Comparison.Median(sorted), sorted[rank - 1], sorted[^rank]);
    }

    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture, $"{Median:0.00}{(double.IsNaN(Low) ? string.Empty : $" ({Low:0.00} to {High:0.00})")}");
}
