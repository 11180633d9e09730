using Raft.Benchmarks.Compare;

namespace Raft.Benchmarks.Orders;

/// <summary>Collects the figures of all turns, and renders their medians as a table and as charts.</summary>
internal sealed class OrdersReport(string[] sides, string unit = "Orders")
{
    public const string Throughput = "Payments/s";
    public const string Latency = "p99, ms";
    public const string Memory = "Peak resident MiB";
    public const string Restart = "Ready after kill -9, s";
    public const string Elections = "Elections";

    private readonly List<(long Orders, int Side, string Name, double Value)> _figures = [];

    public bool HasElections => _figures.Exists(static figure => figure is { Name: Elections, Value: > 0 });

    private IEnumerable<long> Sizes => _figures.Select(static figure => figure.Orders).Distinct();

    public void Add(long orders, int side, (string Name, double Value)[] figures)
    {
        _figures.AddRange(figures.Select(figure => (orders, side, figure.Name, figure.Value)));
        var values = figures.Select(static figure => $"{figure.Name} {Format(figure.Value)}");
        Console.Error.WriteLine($"{unit} {orders:N0}, {sides[side]}: {string.Join("; ", values)}");
    }

    /// <summary>Renders the table. A ratio is the first side's figure over another side's, turn by turn.</summary>
    public IEnumerable<string> ToTable()
    {
        string[] header = [unit, "Figure", .. sides, .. sides.Skip(1).Select(side => $"{sides[0]} / {side}")];
        yield return RowOf(header);
        yield return RowOf(header.Select(static _ => "---"));
        foreach (var (orders, name) in _figures.Select(static figure => (figure.Orders, figure.Name)).Distinct())
        {
            var values = sides.Select((_, side) => ValuesOf(orders, side, name)).ToArray();
            var medians = values.Select(static turns => Format(Comparison.Median(turns)));
            var ratios = values.Skip(1)
                .Select(other => RatioEstimate.Of(values[0].Zip(other, static (a, b) => a / b)))
                .Select(static ratio => double.IsNaN(ratio.Median) ? "" : $"{ratio}");
            yield return RowOf([$"{orders:N0}", name, .. medians, .. ratios]);
        }
    }

    public string ToSvg()
    {
        var picture = new SvgPicture();
        foreach (var name in (string[])[Throughput, Latency, Memory, Restart])
        {
            var series = sides.Select((_, side) => SeriesOf(side, name)).Where(static line => line.Values.Any(double.IsFinite));
            picture.AddChart($"{name}, by number of orders", [.. Sizes.Select(static orders => $"{orders:N0}")], [.. series]);
        }

        return picture.ToString();
    }

    private static string RowOf(IEnumerable<string> cells) => $"| {string.Join(" | ", cells)} |";

    private static string Format(double value) => value switch
    {
        double.NaN => "",
        < 100 => $"{value:G3}",
        _ => $"{value:N0}",
    };

    private Series SeriesOf(int side, string name) =>
        new(sides[side], [.. Sizes.Select(orders => Comparison.Median(ValuesOf(orders, side, name)))]);

    private IEnumerable<double> ValuesOf(long orders, int side, string name) => _figures
        .Where(figure => figure.Orders == orders && figure.Side == side && figure.Name == name)
        .Select(static figure => figure.Value);
}
