using System.Diagnostics;
using System.Globalization;
using Raft.Benchmarks.Load;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Tpcc;

/// <summary>A process with the clients of the mix. It reads commands from standard input, one per line.</summary>
internal abstract class TpccNode
{
    private const decimal RolledBack = -1;
    private const int BatchesInFlight = 4;
    private const int LightClients = 4;
    private static readonly TimeSpan ThinkTime = TimeSpan.FromMilliseconds(10);

    private int _warehouses;

    protected async Task ServeAsync()
    {
        while (await Console.In.ReadLineAsync() is { } line)
        {
            Console.WriteLine(await HandleAsync(line.Split(' ')));
        }
    }

    protected abstract Task<decimal> SendAsync(object request);

    protected abstract bool IsMissingRow(Exception failure);

    /// <summary>Stores the initial rows, and returns the seconds that it took.</summary>
    protected virtual async Task<double> PopulateAsync()
    {
        var clock = Stopwatch.StartNew();
        var options = new ParallelOptions { MaxDegreeOfParallelism = BatchesInFlight };
        await Parallel.ForEachAsync(Population.ListBatches(_warehouses), options, async (batch, _) => await SendAsync(batch));
        return clock.Elapsed.TotalSeconds;
    }

    private static int Parse(string number) => int.Parse(number, CultureInfo.InvariantCulture);

    private static ReportForm FormOf(string[] words) => words is [var name] ? Enum.Parse<ReportForm>(name) : ReportForm.Rows;

    private static GetPrice DrawPointRead() => new(1 + Random.Shared.Next(Population.Items));

    private object DrawTransaction() => new Terminal(Random.Shared, _warehouses).Next();

    private async Task<string> HandleAsync(string[] command) => command switch
    {
        ["warehouses", var count] => $"{_warehouses = Parse(count)}",
        ["populate"] => WorkloadResult.Of([], failures: 0, await PopulateAsync()).Encode(),
        ["serial", var count] => string.Join(' ', await RunSeriallyAsync(Parse(count))),
        ["mix", var clients, var seconds] => (await LoadAsync(DrawTransaction, Parse(clients), Parse(seconds))).Encode(),
        ["read", var clients, var seconds] => (await LoadAsync(DrawPointRead, Parse(clients), Parse(seconds))).Encode(),
        ["report", .. var form] => (await ReportAsync(FormOf(form), clients: 0)).Encode(),
        ["mix-during-report", .. var form] => (await ReportAsync(FormOf(form), LightClients)).Encode(),
        ["audit", var warehouse] => $"{await SendAsync(new CountViolations(Parse(warehouse)))}",
        [ResourceUsage.Command] => ResourceUsage.OfThisProcess(),
        _ => throw new UsageException($"unknown command {command[0]}"),
    };

    /// <summary>Returns a request's checksum. An unexpected failure ends the process, so that its run cannot count.</summary>
    private async Task<decimal> RunAsync(object request)
    {
        try
        {
            return await SendAsync(request);
        }
        catch (Exception failure) when (request is NewOrder { Items: [.., Terminal.UnknownItem] } && IsMissingRow(failure))
        {
            return RolledBack;
        }
    }

    private async Task<List<decimal>> RunSeriallyAsync(int count)
    {
        var terminal = new Terminal(new Random(1), _warehouses);
        var results = new List<decimal>();
        for (var i = 0; i < count; i++)
        {
            results.Add(await RunAsync(terminal.Next()));
        }

        var sums = await Task.WhenAll(Enum.GetValues<ReportForm>().Select(form => RunAsync(new SumUndelivered(form))));
        return sums.Distinct().ToList() is [var sum]
            ? [.. results, sum]
            : throw new InvalidOperationException($"the forms of the report returned {string.Join(", ", sums)}");
    }

    private Task<WorkloadResult> LoadAsync(Func<object> draw, int clients, int seconds)
    {
        return AwaitingClients.RunAsync(clients, bytes: 0, percentReads: 0, warmUp: 0, seconds, NextAsync, _ => NextAsync());

        async Task<bool> NextAsync()
        {
            await RunAsync(draw());
            return true;
        }
    }

    /// <summary>Returns the report's duration, with the latencies of the clients beside it.</summary>
    private async Task<WorkloadResult> ReportAsync(ReportForm form, int clients)
    {
        var clock = Stopwatch.StartNew();
        var report = Task.Run(() => RunAsync(new SumUndelivered(form)));
        var load = Task.WhenAll(Enumerable.Range(0, clients).Select(_ => RunUntilAsync(report)));
        await report;
        clock.Stop();
        var latencies = await load;
        return WorkloadResult.Of(latencies.SelectMany(static ofClient => ofClient), failures: 0, clock.Elapsed.TotalSeconds);
    }

    private async Task<List<double>> RunUntilAsync(Task end)
    {
        var latencies = new List<double>();
        do
        {
            var clock = Stopwatch.StartNew();
            await RunAsync(DrawTransaction());
            latencies.Add(clock.Elapsed.TotalMilliseconds);
            await Task.Delay(ThinkTime);
        }
        while (!end.IsCompleted);

        return latencies;
    }
}
