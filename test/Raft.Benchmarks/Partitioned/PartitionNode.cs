using Akka.Actor;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Raft.Actors.Protocol;
using Raft.Benchmarks.Load;
using Raft.Benchmarks.Processes;
using Raft.Hosting;
using Raft.Messages;
using Raft.Partitions;

namespace Raft.Benchmarks.Partitioned;

/// <summary>
/// A server process that hosts either a partitioned group or one ordinary group. It reads commands from standard input, one
/// per line.
/// </summary>
internal sealed class PartitionNode(RaftClient group, PartitionClient? client, PartitionMap? map)
{
    private const string Name = "bench";

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMinutes(1);
    private static readonly string[] Keys = [.. Enumerable.Range(0, 8192).Select(static number => $"key-{number}")];

    // An ordinary group has the name that a partitioned group's map would have, so its keys are listed under the map's
    // partition ID.
    private readonly Dictionary<int, string[]> _keys = Keys.GroupBy(key => map?.Owners[Slots.Of(key)] ?? Partition.MapId)
        .ToDictionary(static keys => keys.Key, static keys => keys.ToArray());

    public static async Task<int> RunAsync(string[] settings)
    {
        SlowSync.UsePreloadedLibrary();
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddCommandLine(settings);
        var partitions = builder.Configuration.GetValue<int>("Partitions");
        builder.Services.AddRaft(raft => _ = partitions > 0
            ? raft.AddPartitionedGroup(Name, partitions, static () => new CountingStateMachine())
            : raft.AddGroup(Name, static () => new CountingStateMachine()));
        using var host = builder.Build();
        await host.StartAsync();
        var client = partitions > 0 ? host.Services.GetRequiredService<PartitionClient>() : null;
        var map = client is null ? null : await WaitUntilReadyAsync(client);
        var node = new PartitionNode(client?.MapGroup ?? host.Services.GetRequiredService<RaftClient>(), client, map);
        while (await Console.In.ReadLineAsync() is { } commandLine && commandLine != "quit")
        {
            Console.WriteLine(commandLine.Split(' ') switch
            {
                ["leads"] => string.Join(' ', await node.GetLedPartitionsAsync()),
                ["write", .. var arguments] => await PartitionClients.RunAsync(arguments, node.WriteAsync),
                [ResourceUsage.Command] => ResourceUsage.OfThisProcess(),
                _ => $"unknown command {commandLine}",
            });
        }

        await host.StopAsync();
        return 0;
    }

    private static async Task<PartitionMap> WaitUntilReadyAsync(PartitionClient client)
    {
        for (var slot = 0; slot < Slots.Count; slot += Slots.Count / 16)
        {
            await client.ForSlot(slot).ReadAsync(ReadOnlyMemory<byte>.Empty, timeout: RequestTimeout);
        }

        return await client.GetMapAsync();
    }

    private async Task<List<int>> GetLedPartitionsAsync()
    {
        var led = new List<int>();
        var system = ((ActorRefWithCell)group.Actor).Underlying.System;
        foreach (var id in _keys.Keys)
        {
            var path = system.ActorSelection($"/user/{ServerPath.NameOf(Partition.GroupOf(Name, id))}");
            if ((await path.Ask<ActorIdentity>(new Identify(null), RequestTimeout)).Subject is { } replica
                && await replica.Ask<object>(new GetStatus(), RequestTimeout) is RaftStatus { Role: RaftRole.Leader })
            {
                led.Add(id);
            }
        }

        return led;
    }

    private async Task<bool> WriteAsync(int partition, byte[] command)
    {
        var keys = partition == PartitionClients.AnyPartition ? Keys : _keys[partition];
        try
        {
            await (client?.For(keys[Random.Shared.Next(keys.Length)]) ?? group).ApplyAsync(command);
            return true;
        }
        catch (RaftRequestException)
        {
            return false;
        }
    }
}
