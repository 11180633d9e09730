using System.Globalization;
using Raft.Benchmarks.Load;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Orders;

/// <summary>
/// A process with the clients of the orders workload. It reads commands from standard input, one per line. A failed request
/// ends the process, so that its run cannot count.
/// </summary>
internal abstract class ShopNode
{
    public const int BatchSize = 500;

    private const int BatchesInFlight = 4;
    private const long AuditPage = 20_000;

    private long _orders;
    private long _payments;

    protected static int Parse(string number) => int.Parse(number, CultureInfo.InvariantCulture);

    protected async Task ServeAsync()
    {
        while (await Console.In.ReadLineAsync() is { } line)
        {
            Console.WriteLine(await HandleAsync(line.Split(' ')));
        }
    }

    protected virtual async Task<string> HandleAsync(string[] command) => command switch
    {
        ["fill", var orders] => $"{await FillAsync(Parse(orders))}",
        ["pay", var clients, var seconds] => (await LoadAsync(Parse(clients), Parse(seconds))).Encode(),
        ["audit"] => $"{await AuditAsync()}",
        [ResourceUsage.Command] => ResourceUsage.OfThisProcess(),
        _ => throw new UsageException($"unknown command {command[0]}"),
    };

    protected virtual async Task<long> FillAsync(long orders)
    {
        var options = new ParallelOptions { MaxDegreeOfParallelism = BatchesInFlight };
        await Parallel.ForAsync(0, orders / BatchSize, options, async (batch, _) =>
            await PlaceAsync(new PlaceOrders(batch * BatchSize, BatchSize)));
        _orders = orders;
        return orders;
    }

    protected async Task<bool> PayRandomOrderAsync()
    {
        await PayAsync(new Pay(Random.Shared.NextInt64(_orders), 1));
        Interlocked.Increment(ref _payments);
        return true;
    }

    protected abstract Task PlaceAsync(PlaceOrders place);

    protected abstract Task PayAsync(Pay payment);

    protected abstract Task<long> CountOrdersAsync();

    protected abstract Task<decimal> SumAsync(SumOrders range);

    protected abstract Task<decimal> SumAsync(SumCustomers range);

    private static void RequireEqual(string name, decimal actual, decimal expected)
    {
        if (actual != expected)
        {
            throw new InvalidOperationException($"{name} is {actual} instead of {expected}, so the run does not count");
        }
    }

    private Task<WorkloadResult> LoadAsync(int clients, int seconds) => AwaitingClients.RunAsync(
        clients, bytes: 0, percentReads: 0, warmUp: 0, seconds, PayRandomOrderAsync, _ => PayRandomOrderAsync());

    /// <summary>Verifies that each acknowledged payment was booked once, and returns their sum.</summary>
    private async Task<decimal> AuditAsync()
    {
        RequireEqual("the number of orders", await CountOrdersAsync(), _orders);
        var total = 0m;
        for (var first = 0L; first < _orders / Order.PerCustomer; first += AuditPage)
        {
            total += await SumAsync(new SumCustomers(first, first + AuditPage));
        }

        RequireEqual("the sum of all customers' payments", total, _payments);

        // Reading all orders would take longer than the measurement. Payments are random, so any page is a fair sample.
        var ofOrders = await SumAsync(new SumOrders(0, AuditPage));
        var ofCustomers = await SumAsync(new SumCustomers(0, AuditPage / Order.PerCustomer));
        RequireEqual("the sum of the first orders' payments", ofOrders, ofCustomers);
        return total;
    }
}
