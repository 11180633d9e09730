using System.Diagnostics;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Raft.Benchmarks.Load;
using Raft.Hosting;
using Raft.Messages;

namespace Raft.Benchmarks.Orders;

/// <summary>An ASP.NET Core application that hosts one server of the <see cref="Shop"/>, and its clients.</summary>
internal sealed class RaftShopNode(RaftClient client) : ShopNode
{
    private const string Anyone = "anyone";
    private const int LightClients = 4;

    private static readonly TimeSpan ThinkTime = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan LongTimeout = TimeSpan.FromMinutes(2);

    public static async Task<int> RunAsync(string[] settings)
    {
        var builder = WebApplication.CreateBuilder(settings);
        builder.Configuration["Raft:AutoInit"] = "true";
        var hasIndex = builder.Configuration.GetValue<bool>("Index");
        builder.Services.AddRaft(raft => raft.AddGroup("shop", () => new Shop(hasIndex)));
        await using var application = await StartAsync(builder);
        await new RaftShopNode(application.Services.GetRequiredService<RaftClient>()).ServeAsync();
        return 0;
    }

    /// <summary>Starts an application with the endpoints that <see cref="RaftShopProcesses"/> uses.</summary>
    public static async Task<WebApplication> StartAsync(WebApplicationBuilder builder)
    {
        // Standard output carries the responses.
        builder.Logging.AddConsole(static console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.Logging.SetMinimumLevel(LogLevel.Error);
        builder.Services.AddAuthorizationBuilder().AddPolicy(Anyone, static policy => policy.RequireAssertion(static _ => true));
        var application = builder.Build();
        application.MapRaft(read: Anyone, operate: Anyone);
        await application.StartAsync();
        return application;
    }

    protected override async Task<string> HandleAsync(string[] command) => command switch
    {
        ["snapshot"] => $"{(await SnapshotAsync()).Size}",
        ["check"] => await CheckAsync(),
        ["pay-during", .. var operation] => (await PayDuringAsync(operation)).Encode(),
        ["fill-quota", var first] => $"{await FillQuotaAsync(Parse(first))}",
        ["delete", var orders] => $"{await DeleteAsync(Parse(orders))}",
        _ => await base.HandleAsync(command),
    };

    protected override Task PlaceAsync(PlaceOrders place) => client.ApplyAsync(place, LongTimeout);

    protected override Task PayAsync(Pay payment) => client.ApplyAsync(payment);

    protected override Task<long> CountOrdersAsync() => client.ReadAsync(new CountOrders());

    protected override Task<decimal> SumAsync(SumOrders range) => client.ReadAsync(range);

    protected override Task<decimal> SumAsync(SumCustomers range) => client.ReadAsync(range);

    private Task<SnapshotTaken> SnapshotAsync() => client.RequestAsync<SnapshotTaken>(new TakeSnapshot(), LongTimeout);

    private async Task<string> CheckAsync()
    {
        var check = await client.VerifyReplicasAsync(timeout: LongTimeout);
        var allAgree = check.Replicas.All(static replica => replica.Outcome == ReplicaOutcome.Agrees);
        return allAgree ? check.Summary : throw new InvalidOperationException(check.Summary);
    }

    /// <summary>Runs a command beside a light load, and returns the command's duration with the load's latencies.</summary>
    private async Task<WorkloadResult> PayDuringAsync(string[] command)
    {
        // Without a new entry, the last snapshot would still be current.
        await PayRandomOrderAsync();
        var clock = Stopwatch.StartNew();
        var operation = HandleAsync(command);
        var load = Task.WhenAll(Enumerable.Range(0, LightClients).Select(_ => PayUntilAsync(operation)));
        await operation;
        clock.Stop();
        var latencies = await load;
        return WorkloadResult.Of(latencies.SelectMany(static ofClient => ofClient), failures: 0, clock.Elapsed.TotalSeconds);
    }

    private async Task<List<double>> PayUntilAsync(Task end)
    {
        var latencies = new List<double>();
        do
        {
            var clock = Stopwatch.StartNew();
            await PayRandomOrderAsync();
            latencies.Add(clock.Elapsed.TotalMilliseconds);
            await Task.Delay(ThinkTime);
        }
        while (!end.IsCompleted);
        return latencies;
    }

    /// <summary>Places orders until the quota refuses them, and returns the number of stored orders.</summary>
    private async Task<long> FillQuotaAsync(long first)
    {
        try
        {
            for (var next = first; ; next += BatchSize)
            {
                await PlaceAsync(new PlaceOrders(next, BatchSize));
            }
        }
        catch (RaftRequestException refusal) when (refusal.Failure is QuotaExceeded)
        {
            return await CountOrdersAsync();
        }
    }

    /// <summary>Deletes the first orders, and returns the number of stored orders.</summary>
    private async Task<long> DeleteAsync(int orders)
    {
        // One entry for each order takes a stopped follower beyond the log that a snapshot retains.
        var options = new ParallelOptions { MaxDegreeOfParallelism = 64 };
        await Parallel.ForAsync(0, orders, options, async (id, stop) =>
            await client.ApplyAsync(new DeleteOrder(id), LongTimeout, stop));
        return await CountOrdersAsync();
    }
}
