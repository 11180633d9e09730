using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Raft.Collections;
using Raft.Hosting;
using Raft.Partitions;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>
/// Records and verifies the data of a partitioned group in a <see cref="RecordedRelease"/>: its snapshots, and a partition
/// split in its journals.
/// </summary>
internal static class RecordedPartitions
{
    private const string Archive = "partitions.tar.gz";

    // The recorded journals contain this address, so it must not change.
    private const string Address = "127.31.89.10:4053";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    // The split leaves the first key in partition 1, and moves the second.
    private static readonly string[] Keys = ["order-17", "apples"];

    public static async Task RecordAsync(string folder)
    {
        using var directory = new TemporaryDirectory();
        await WithServerAsync(directory, async (system, client) =>
        {
            await Task.WhenAll(Keys.Select(key => Open(client, key).SetAsync(key, key.Length)));
            var first = (await client.GetMapAsync()).Owners[0];
            await system.ActorSelection($"/user/raft-stock.p{first}").Ask<SnapshotTaken>(new TakeSnapshot(), Timeout);
            await client.MapGroup.RequestAsync<SnapshotTaken>(new TakeSnapshot(), Timeout);
            using var timeout = new CancellationTokenSource(Timeout);
            for (var map = await client.SplitAsync(first); map is not { Reshaping: null, Move: null };)
            {
                await Task.Delay(100, timeout.Token);
                map = await client.GetMapAsync();
            }
        });
        await DataArchive.PackAsync(directory.Path, Path.Combine(folder, Archive));
    }

    public static async Task ReadAsync(string folder)
    {
        using var directory = new TemporaryDirectory();
        await DataArchive.UnpackAsync(Path.Combine(folder, Archive), directory.Path);
        await WithServerAsync(directory, static async (_, client) =>
        {
            await Assert.AllAsync(Keys, async key => Assert.Equal(key.Length, (await Open(client, key).GetAsync(key))?.Value));
            Assert.Equal(2, (await client.GetMapAsync()).Owners.Distinct().Count());
        });
    }

    private static ReplicatedDictionary<string, int> Open(PartitionClient client, string key) =>
        new(new RaftClient(client.For(key).Actor, Timeout), "lengths");

    private static async Task WithServerAsync(TemporaryDirectory directory, Func<ActorSystem, PartitionClient, Task> work)
    {
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings
        {
            DisableDefaults = true,
            Args =
            [
                "Raft:ServerId=one", $"Raft:Servers:one={Address}", $"Raft:Storage:Directory={directory.Path}",
                "Raft:Partitions:Interval=300ms", "Raft:Partitions:SlotsPerMove=256",
            ],
        });
        builder.Services.AddRaft(static raft => raft.AddPartitionedGroup("stock", 1, static () => new KeyValueStateMachine()));
        using var host = builder.Build();
        await host.StartAsync();
        try
        {
            var system = host.Services.GetRequiredService<RaftRuntime>().ActorSystem;
            await work(system, host.Services.GetRequiredService<PartitionClient>());
        }
        finally
        {
            await host.StopAsync();
        }
    }
}
