using System.Globalization;
using Raft.Benchmarks.Orders;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Tpcc;

/// <summary>
/// Measures a mix derived from TPC-C, in alternating turns with PostgreSQL. It is no audited result. Requires Linux.
/// </summary>
internal sealed class TpccCommand(CommandOptions options)
{
    private const string AllPhases = "report,mix,reads";
    private const string AllReports = "rows,record,parallel";
    private const int FewClients = 12;
    private const int ManyClients = 64;

    private const string PostgresTuning =
        "-c shared_buffers=1GB -c max_wal_size=8GB -c checkpoint_timeout=30min -c random_page_cost=1.1 -c jit=off";

    private readonly string[] _names = options.Text("sides", "raft,postgres").Split(',');
    private readonly string[] _phases = options.Text("phases", AllPhases).Split(',');
    private readonly ReportForm[] _reports = Array.ConvertAll(options.Text("reports", AllReports).Split(','), ParseForm);
    private readonly long _warehouses = options.Number("warehouses", 4);
    private readonly long _seconds = options.Number("seconds", 4);
    private readonly List<ShopProcesses> _sides = [];

    private OrdersReport Report => field ??= new(_names, unit: "Warehouses");

    public static Task<int> RunAsync(string[] arguments)
    {
        string[] names = ["warehouses", "sides", "phases", "reports", "serial", "seconds", "warm-up", "turns", "directory"];
        return new TpccCommand(new CommandOptions("tpcc", arguments, names)).RunAsync();
    }

    private static ShopProcesses CreateSide(string name, string directory) => name.Split('@', 2) switch
    {
        ["raft"] => CreateSide($"raft@{ProcessGroup.BenchmarkExecutable}", directory),
        ["raft", var executable] => new RaftShopProcesses(directory, executable) { Workload = "tpcc" },
        ["postgres"] => new PostgresShopProcesses(directory) { Workload = "tpcc", Tuning = PostgresTuning },
        _ => throw new UsageException($"--sides {name}: use raft, postgres or raft@EXECUTABLE"),
    };

    private static ReportForm ParseForm(string name) => Enum.TryParse<ReportForm>(name, ignoreCase: true, out var form)
        ? form
        : throw new UsageException($"--reports {name}: use one or more of {AllReports}");

    private static async Task<(string, double)[]> ReportAsync(ShopProcesses side, ReportForm form)
    {
        // An earlier build knows only the command without a form.
        var argument = form == ReportForm.Rows ? string.Empty : $" {form}";
        var alone = await side.LoadAsync($"report{argument}");
        var beside = await side.LoadAsync($"mix-during-report{argument}");
        return
        [
            ($"Report ({form}), s", alone.Seconds),
            ($"Median request beside it ({form}), ms", beside.P50),
            ($"Longest request beside it ({form}), ms", beside.Max),
        ];
    }

    private static async Task<(string, double)[]> ReadAsync(ShopProcesses side) =>
        [("Point reads/s", (await side.LoadAsync($"read {ManyClients} 1")).OperationsPerSecond)];

    private async Task<int> RunAsync()
    {
        if (_phases.Except(AllPhases.Split(',')).FirstOrDefault() is { } unknown)
        {
            throw new UsageException($"--phases {unknown}: use one or more of {AllPhases}");
        }

        try
        {
            _sides.AddRange(_names.Select((name, side) => CreateSide(name, $"{options.Directory("tpcc")}-{side}")));
            await AlternateAsync(1, PopulateAsync);
            await CompareResultsAsync();
            foreach (var form in _reports)
            {
                await AlternateAsync(TurnsOf("report"), side => ReportAsync(side, form));
            }

            await AlternateAsync(1, WarmUpAsync);
            await AlternateAsync(TurnsOf("mix"), MixAsync);
            await AlternateAsync(TurnsOf("reads"), ReadAsync);
            await AlternateAsync(1, AuditAsync);
        }
        finally
        {
            _sides.ForEach(static side => side.Dispose());
        }

        Console.WriteLine(string.Join('\n', Report.ToTable()));
        Console.WriteLine("\nAll sides returned the same results, and met the consistency conditions.");
        return 0;
    }

    private long TurnsOf(string phase) => _phases.Contains(phase) ? options.Number("turns", 6) : 0;

    private async Task AlternateAsync(long turns, Func<ShopProcesses, Task<(string, double)[]>> measure)
    {
        for (var turn = 0; turn < turns; turn++)
        {
            foreach (var (index, side) in _sides.Index())
            {
                Report.Add(_warehouses, index, await measure(side));
                if (side is RaftShopProcesses raft)
                {
                    await raft.FindLeaderAsync();
                }
            }
        }
    }

    private async Task<(string, double)[]> PopulateAsync(ShopProcesses side)
    {
        await side.StartAsync();
        await Task.WhenAll(side.Running.Select(node => node.AskAsync($"warehouses {_warehouses}")));
        return [("Loading, s", (await side.LoadAsync("populate")).Seconds)];
    }

    /// <summary>Sends the same requests to all sides, one at a time, and requires the same results.</summary>
    private async Task CompareResultsAsync()
    {
        decimal[]? expected = null;
        foreach (var (name, side) in _names.Zip(_sides))
        {
            var response = await side.Clients.AskAsync($"serial {options.Number("serial", 3000)}");
            var results = Array.ConvertAll(response.Split(' '), static text => decimal.Parse(text, CultureInfo.InvariantCulture));
            expected ??= results;
            var equal = results.AsSpan().CommonPrefixLength(expected);
            if (equal < results.Length)
            {
                throw new InvalidOperationException(
                    $"request {equal} returned {results[equal]} on {name}, but {expected[equal]} on {_names[0]}");
            }
        }
    }

    private async Task<(string, double)[]> WarmUpAsync(ShopProcesses side)
    {
        var result = await side.LoadAsync($"mix {ManyClients} {options.Number("warm-up", 10)}");
        return [("Transactions/s in the warm-up", result.OperationsPerSecond)];
    }

    /// <summary>Counts a side at its better number of clients. Latency grows with that number, so both are shown too.</summary>
    private async Task<(string, double)[]> MixAsync(ShopProcesses side)
    {
        var before = await ResourceUsage.OfAsync(side);
        var few = await side.LoadAsync($"mix {FewClients} {_seconds}");
        var many = await side.LoadAsync($"mix {ManyClients} {_seconds}");
        var usage = (await ResourceUsage.OfAsync(side)).PerRequest(before, few.Operations + many.Operations);
        var better = few.OperationsPerSecond > many.OperationsPerSecond ? few : many;
        return
        [
            ("Transactions/s", better.OperationsPerSecond),
            (OrdersReport.Latency, better.P99),
            ($"Transactions/s, {FewClients} clients", few.OperationsPerSecond),
            ($"p99, {FewClients} clients, ms", few.P99),
            ($"Transactions/s, {ManyClients} clients", many.OperationsPerSecond),
            ($"p99, {ManyClients} clients, ms", many.P99),
            ("Longest request, ms", Math.Max(few.Max, many.Max)),
            ("CPU µs per transaction", usage.CpuMicroseconds),
        ];
    }

    private async Task<(string, double)[]> AuditAsync(ShopProcesses side)
    {
        for (var warehouse = 1; warehouse <= _warehouses; warehouse++)
        {
            if (await side.Clients.AskAsync($"audit {warehouse}") is not "0" and var violations)
            {
                throw new InvalidOperationException($"warehouse {warehouse} violates {violations} consistency conditions");
            }
        }

        return side is RaftShopProcesses raft
            ? [(OrdersReport.Memory, raft.PeakWorkingSet >> 20), (OrdersReport.Elections, await raft.CountElectionsAsync())]
            : [];
    }
}
