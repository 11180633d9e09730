using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Raft.Benchmarks.Load;
using Raft.Collections;
using Raft.Hosting;
using Raft.Locks;
using StackExchange.Redis;

namespace Raft.Benchmarks.Coordination;

/// <summary>One instance of the service. Each line of its input names a workload, its callers and its milliseconds.</summary>
internal static class CoordinationNode
{
    private const string RedisLimit = """
        local count = redis.call('INCR', KEYS[1])
        if count == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end
        return count
        """;

    private static readonly TimeSpan Window = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    public static async Task<int> RunRaftAsync(string[] settings)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddCommandLine(settings);
        builder.Services.AddRaft(static raft => raft.AddDictionary<string, long>("limits").AddLocks());
        using var host = builder.Build();
        await host.StartAsync();
        var locks = host.Services.GetRequiredService<CoordinationClient>();

        // Every request is admitted, and none may be decided without the group.
        await using var limiter = new ReplicatedRateLimiter(
            host.Services.GetRequiredService<IReplicatedDictionary<string, long>>(), "caller",
            new() { PermitLimit = int.MaxValue, Window = Window, Timeout = Timeout, RefusesDuringOutage = true });
        await ServeAsync(workload => workload == "lock" ? TakeTurnAsync : CountAsync);
        await host.StopAsync();
        return 0;

        async Task<bool> TakeTurnAsync()
        {
            await using var held = await locks.AcquireAsync("tenant", Timeout);
            return held is not null;
        }

        async Task<bool> CountAsync()
        {
            using var lease = await limiter.AcquireAsync();
            return lease.IsAcquired;
        }
    }

    public static async Task<int> RunRedisAsync(string address)
    {
        await using var connection = await ConnectionMultiplexer.ConnectAsync($"{address},abortConnect=false");
        var redis = connection.GetDatabase();
        await ServeAsync(_ => async () =>
            (long)await redis.ScriptEvaluateAsync(RedisLimit, ["caller"], [(long)Window.TotalMilliseconds]) > 0);
        return 0;
    }

    private static async Task ServeAsync(Func<string, Func<Task<bool>>> findCall)
    {
        while ((await Console.In.ReadLineAsync())?.Split(' ') is [var workload, var callers, var milliseconds])
        {
            var call = findCall(workload);
            var duration = TimeSpan.FromMilliseconds(int.Parse(milliseconds, CultureInfo.InvariantCulture));
            var start = Stopwatch.GetTimestamp();
            var latencies = await Task.WhenAll(Enumerable.Range(0, int.Parse(callers, CultureInfo.InvariantCulture))
                .Select(_ => Task.Run(() => CallRepeatedlyAsync(call, start, duration))));
            var seconds = Stopwatch.GetElapsedTime(start).TotalSeconds;
            Console.WriteLine(WorkloadResult.Of(latencies.SelectMany(static own => own), failures: 0, seconds).Encode());
        }
    }

    private static async Task<List<double>> CallRepeatedlyAsync(Func<Task<bool>> call, long start, TimeSpan duration)
    {
        var latencies = new List<double>();
        while (Stopwatch.GetElapsedTime(start) < duration)
        {
            var sent = Stopwatch.GetTimestamp();
            latencies.Add(await call()
                ? Stopwatch.GetElapsedTime(sent).TotalMilliseconds
                : throw new InvalidOperationException("a call was refused"));
        }

        return latencies;
    }
}
