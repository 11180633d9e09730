using System.Diagnostics;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Orders;

/// <summary>Measures an order service on tables at several sizes, in alternating turns with PostgreSQL. Requires Linux.</summary>
internal sealed class OrdersCommand(CommandOptions options)
{
    private const string AllPhases = "payments,snapshot,restart";

    private readonly string[] _sides = options.Text("sides", "raft,postgres").Split(',');
    private readonly string[] _phases = options.Text("phases", AllPhases).Split(',');
    private readonly long _clients = options.Number("clients", 64);

    public static Task<int> RunAsync(string[] arguments)
    {
        string[] names = ["orders", "sides", "phases", "clients", "seconds", "warm-up", "turns", "repeat", "directory", "output"];
        return new OrdersCommand(new CommandOptions("orders", arguments, names)).RunAsync();
    }

    private static long ParseSize(string text) =>
        int.TryParse(text, out var orders) && orders > 0 && orders % ShopNode.BatchSize == 0
            ? orders
            : throw new UsageException($"--orders {text}: use a multiple of {ShopNode.BatchSize}");

    private static ShopProcesses CreateSide(string name, string directory)
    {
        var parts = name.Split('@', 2);
        var executable = parts.ElementAtOrDefault(1) ?? ProcessGroup.BenchmarkExecutable;
        return parts[0] switch
        {
            "raft" => new RaftShopProcesses(directory, executable),
            "indexed" => new RaftShopProcesses(directory, executable) { HasIndex = true },
            "archived" => new RaftShopProcesses(directory, executable) { IsArchived = true },
            "postgres" => new PostgresShopProcesses(directory),
            _ => throw new UsageException($"--sides {name}: use raft, indexed, archived or postgres"),
        };
    }

    private static async Task<(string, double)[]> SnapshotAndCheckAsync(RaftShopProcesses side)
    {
        var snapshot = await side.LoadAsync("pay-during snapshot");
        var check = await side.LoadAsync("pay-during check");
        return
        [
            ("Snapshot, s", snapshot.Seconds),
            ("Check, s", check.Seconds),
            ("Longest write during both, ms", Math.Max(snapshot.Max, check.Max)),
        ];
    }

    private static Task<(string, double)[]> ReadMemoryAsync(RaftShopProcesses side) =>
        Task.FromResult<(string, double)[]>([(OrdersReport.Memory, side.PeakWorkingSet >> 20)]);

    private static async Task<(string, double)[]> RestartAsync(RaftShopProcesses side) =>
        [(OrdersReport.Restart, (await side.RestartFollowerAsync()).TotalSeconds)];

    private static async Task<(string, double)[]> CountElectionsAsync(RaftShopProcesses side) =>
        [(OrdersReport.Elections, await side.CountElectionsAsync())];

    private async Task<int> RunAsync()
    {
        if (_phases.Except(AllPhases.Split(',')).FirstOrDefault() is { } unknown)
        {
            throw new UsageException($"--phases {unknown}: use one or more of {AllPhases}");
        }

        var report = new OrdersReport(_sides);
        foreach (var orders in Array.ConvertAll(options.Text("orders", "1000000").Split(','), ParseSize))
        {
            var sides = new List<ShopProcesses>();
            try
            {
                sides.AddRange(_sides.Select((name, side) => CreateSide(name, $"{options.Directory("orders")}-{side}")));
                await MeasureAsync(orders, sides, report);
            }
            finally
            {
                sides.ForEach(static side => side.Dispose());
            }
        }

        Console.WriteLine(string.Join('\n', report.ToTable()));
        var charts = $"{options.Results("orders")}.svg";
        await File.WriteAllTextAsync(charts, report.ToSvg());
        Console.WriteLine($"\nThe sums were correct. The charts are in {charts}");
        if (report.HasElections)
        {
            await Console.Error.WriteLineAsync("The sizes with an election do not count: repeat them on an idle machine.");
            return 1;
        }

        return 0;
    }

    private async Task MeasureAsync(long orders, List<ShopProcesses> sides, OrdersReport report)
    {
        await AlternateAsync<ShopProcesses>(1, side => FillAndWarmUpAsync(side, orders));
        await AlternateAsync<ShopProcesses>(TurnsOf("payments", options.Number("turns", 6)), PayAsync);
        await AlternateAsync<RaftShopProcesses>(TurnsOf("snapshot", options.Number("repeat", 3)), SnapshotAndCheckAsync);
        await AlternateAsync<RaftShopProcesses>(1, ReadMemoryAsync);
        await AlternateAsync<RaftShopProcesses>(TurnsOf("restart", options.Number("repeat", 3)), RestartAsync);
        await Task.WhenAll(sides.Select(static side => side.Clients.AskAsync("audit")));
        await AlternateAsync<RaftShopProcesses>(1, CountElectionsAsync);

        async Task AlternateAsync<TSide>(long turns, Func<TSide, Task<(string, double)[]>> measure)
            where TSide : ShopProcesses
        {
            for (var turn = 0; turn < turns; turn++)
            {
                foreach (var side in sides.OfType<TSide>())
                {
                    report.Add(orders, sides.IndexOf(side), await measure(side));
                }
            }
        }
    }

    private long TurnsOf(string phase, long turns) => _phases.Contains(phase) ? turns : 0;

    private async Task<(string, double)[]> FillAndWarmUpAsync(ShopProcesses side, long orders)
    {
        await side.StartAsync();
        var clock = Stopwatch.StartNew();
        await side.Clients.AskAsync($"fill {orders}");
        clock.Stop();
        await side.LoadAsync($"pay {_clients} {options.Number("warm-up", 15)}");
        return [("Fill, s", clock.Elapsed.TotalSeconds)];
    }

    private async Task<(string, double)[]> PayAsync(ShopProcesses side)
    {
        var before = await ResourceUsage.OfAsync(side);
        var result = await side.LoadAsync($"pay {_clients} {options.Number("seconds", 4)}");
        var usage = (await ResourceUsage.OfAsync(side)).PerRequest(before, result.Operations);
        return
        [
            (OrdersReport.Throughput, result.OperationsPerSecond),
            (OrdersReport.Latency, result.P99),
            ("CPU µs per payment", usage.CpuMicroseconds),
            ("Managed bytes per payment", usage.AllocatedBytes),
        ];
    }
}
