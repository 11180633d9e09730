using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Raft.Collections;
using Raft.Hosting;
using Raft.Messages;
using Raft.Tests.Hosting;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Documentation.CounterExample;

namespace Raft.Tests.Layers;

/// <summary>Runs one of three small applications, and then prints the layers that the process has loaded.</summary>
internal static class Program
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    public static async Task Main(string[] arguments)
    {
        await (arguments[0] switch
        {
            "hostless" => RunHostlessAsync(),
            "hosted" => RunHostedAsync(),
            "typed" => RunTypedAsync(),
            _ => throw new ArgumentOutOfRangeException(nameof(arguments)),
        });
        var loaded = AppDomain.CurrentDomain.GetAssemblies()
            .Select(static assembly => assembly.GetName().Name)
            .Where(static name => name is "Raft.Tables");
        Console.WriteLine($"layers: [{string.Join(' ', loaded)}]");
    }

    private static async Task RunHostlessAsync()
    {
        using var directory = new TemporaryDirectory();
        var system = RaftSystem.Create("raft", $$"""
            raft { group = counter, server-id = n1, servers = [{ id = n1, address = "akka.tcp://raft@127.0.0.1:0" }] }
            raft.storage.directory = "{{directory.Path.Replace('\\', '/')}}"
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            """);
        system.StartRaft(static () => new BinaryCounter());
        var address = ((ExtendedActorSystem)system).Provider.DefaultAddress.ToString();
        await UseCounterAsync(RaftClient.Start(system, new RaftClientSettings { Group = "counter", Contacts = [address] }));
        await system.Terminate();
    }

    private static async Task RunHostedAsync()
    {
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Configuration["Raft:AutoInit"] = "true";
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
        await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        await host.StopAsync();
    }

    // The builder cannot see that this state machine is typed, so the server has to load the layer when it meets the instance.
    private static async Task RunTypedAsync()
    {
        await using var runtime = RaftRuntime.Start(static raft => raft
            .UseTemporaryServer()
            .AddGroup<IStateMachine>("counter", static () => new Counter(), typeof(Add)));

        await runtime.GetClient("counter").ApplyAsync(new Add(5), Timeout);
    }

    private static async Task UseCounterAsync(RaftClient client)
    {
        await client.ApplyAsync(BitConverter.GetBytes(5), Timeout);
        await client.ReadAsync("total", timeout: Timeout);
        await client.RequestAsync<SnapshotTaken>(new TakeSnapshot(), Timeout);
        await client.RequestAsync<RaftStatus>(new GetStatus(), Timeout);
    }
}
