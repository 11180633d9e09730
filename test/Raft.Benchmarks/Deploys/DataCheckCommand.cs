using System.Diagnostics;
using Raft.Benchmarks.Orders;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Deploys;

/// <summary>
/// Restarts one of three servers with the same release, and then with a migration. The difference is the data check. The other
/// servers keep the first release, so the migration never begins, and each turn checks the same rows.
/// </summary>
internal static class DataCheckCommand
{
    private const int Restarted = 2;

    public static async Task<int> RunAsync(string[] arguments)
    {
        var options = new CommandOptions("deploy check", arguments, "rows", "sides", "turns", "directory");
        var rows = options.Number("rows", 1_000_000);
        var names = options.Text("sides", "raft").Split(',');
        var report = new OrdersReport(names, unit: "Rows");
        var sides = new List<RegistryProcesses>();
        try
        {
            foreach (var name in names)
            {
                sides.Add(new RegistryProcesses($"{options.Directory("deploy")}-{sides.Count}", ExecutableOf(name)));
                sides[^1].StartAll();
                await Task.WhenAll(Enumerable.Range(0, sides[^1].Count).Select(sides[^1].UntilReadyAsync));
                await sides[^1].AddCustomersAsync(rows);
            }

            for (var turn = 0; turn < options.Number("turns", 6); turn++)
            {
                foreach (var (index, side) in sides.Index())
                {
                    report.Add(rows, index, await MeasureAsync(side));
                }
            }
        }
        finally
        {
            sides.ForEach(static side => side.Dispose());
        }

        Console.WriteLine(string.Join('\n', report.ToTable()));
        return 0;
    }

    private static string ExecutableOf(string side) => side.Split('@', 2) switch
    {
        ["raft"] => ProcessGroup.BenchmarkExecutable,
        ["raft", var executable] => executable,
        _ => throw new UsageException($"--sides {side}: use raft or raft@EXECUTABLE"),
    };

    private static async Task<(string, double)[]> MeasureAsync(RegistryProcesses side)
    {
        var same = await RestartAsync(side, release: 1);
        var migrating = await RestartAsync(side, release: 3);

        // Its compiler and its garbage collector would disturb the next side.
        side.Kill(Restarted);
        return
        [
            ("Ready with the same release, s", same.Seconds),
            ("Ready with a migration, s", migrating.Seconds),
            ("Data check, s", migrating.Seconds - same.Seconds),
            ("Data check, CPU s", migrating.CpuSeconds - same.CpuSeconds),
        ];
    }

    private static async Task<(double Seconds, double CpuSeconds)> RestartAsync(RegistryProcesses side, int release)
    {
        side.Kill(Restarted);
        side.Release = release;
        var clock = Stopwatch.StartNew();
        var server = side.Start(Restarted);
        await side.UntilReadyAsync(Restarted);
        return (clock.Elapsed.TotalSeconds, server.ProcessorTime.TotalSeconds);
    }
}
