using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Raft.Collections;
using Raft.Hosting;
using Raft.Settings;
using Raft.Tests.Hosting;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Documentation.CounterExample;

namespace Raft.Tests.Packages;

/// <summary>The child processes of <see cref="LoadedPackagesTests"/>. Each prints the layers that it has loaded.</summary>
internal static class LayeredApplications
{
    public const string Command = "list-layers";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    public static async Task<int> RunAsync(string application)
    {
        await (application switch
        {
            "plain" => RunPlainAsync(),
            "hosted" => RunHostedAsync(),
            "typed" => RunTypedAsync(),
            "partitioned" => RunPartitionedAsync(),
            _ => throw new ArgumentOutOfRangeException(nameof(application)),
        });
        var loaded = AppDomain.CurrentDomain.GetAssemblies()
            .Select(static assembly => assembly.GetName().Name)
            .Where(static name => name is "Raft.Tables" or "Raft.Partitions");
        Console.WriteLine(string.Join(' ', loaded.Order(StringComparer.Ordinal)));
        return 0;
    }

    private static async Task RunPlainAsync()
    {
        using var directory = new TemporaryDirectory();
        var system = RaftSystem.Create("raft", $$"""
            raft { group = counter, server-id = n1, servers = [{ id = n1, address = "akka.tcp://raft@127.0.0.1:0" }] }
            raft.storage.directory = {{HoconText.Quote(directory.Path)}}
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            """);
        system.StartRaft(static () => new BinaryCounter());
        var address = ((ExtendedActorSystem)system).Provider.DefaultAddress.ToString();
        await UseCounterAsync(RaftClient.Start(system, new RaftClientSettings { Group = "counter", Contacts = [address] }));
        await system.Terminate();
    }

    private static async Task RunHostedAsync()
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Configuration["Raft:Snapshots:ThresholdEntries"] = "1000";
        builder.Services.AddRaft(static raft => raft
            .UseTemporaryServer()
            .AddGroup<BinaryCounter>("counter")
            .AddDictionary<string, int>("prices")
            .AddLocks());
        using var host = builder.Build();
        await host.StartAsync();

        var runtime = host.Services.GetRequiredService<RaftRuntime>();
        await UseCounterAsync(host.Services.GetRequiredService<RaftClient>());
        await host.Services.GetRequiredService<IReplicatedDictionary<string, int>>().SetAsync("tea", 3);
        await runtime.Locks.AddAsync("visits", 1);
        await runtime.Backups.WriteAsync(Stream.Null);
        Assert.NotEmpty((await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries);
        await host.StopAsync();
    }

    // The builder cannot see that this state machine is typed, so the server has to load the layer when it meets the instance.
    private static async Task RunTypedAsync()
    {
        await using var runtime = RaftRuntime.Start(static raft => raft
            .UseTemporaryServer()
            .AddGroup<IStateMachine>("counter", static () => new Counter(), typeof(Add)));

        Assert.Equal(5, await runtime.GetClient("counter").ApplyAsync(new Add(5), Timeout));
    }

    private static async Task RunPartitionedAsync()
    {
        await using var runtime = RaftRuntime.Start(static raft => raft
            .UseTemporaryServer()
            .AddPartitionedGroup<BinaryCounter>("counter", partitions: 1));

        await runtime.GetPartitionClient("counter").For("a").ApplyAsync(BitConverter.GetBytes(5), Timeout);
    }

    private static async Task UseCounterAsync(RaftClient client)
    {
        await client.ApplyAsync(BitConverter.GetBytes(5), Timeout);
        Assert.Equal(5L, (await client.ReadAsync("total", timeout: Timeout)).Result);
        await client.RequestAsync<SnapshotTaken>(new TakeSnapshot(), Timeout);
        await client.RequestAsync<RaftStatus>(new GetStatus(), Timeout);
    }
}
