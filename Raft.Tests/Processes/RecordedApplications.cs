using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Raft.Collections;
using Raft.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Persistence;
using Raft.Tests.Persistence.Migration;

namespace Raft.Tests.Processes;

/// <summary>
/// Records and verifies the data of Raft.Collections and Raft.Persistence in a <see cref="RecordedRelease"/>. Old recordings
/// contain these exact values, so do not change them.
/// </summary>
internal static class RecordedApplications
{
    private const string Collections = "collections.tar.gz";
    private const string Entities = "entities.tar.gz";
    private const string BackupFile = "backup.raftbackup";

    // The recorded journals contain this address, so it must not change.
    private const string Address = "127.31.89.9:4053";

    private static readonly string LargeSnapshot = new('s', 300_000);

    public static async Task RecordAsync(string folder)
    {
        using TemporaryDirectory collections = new(), entities = new();
        await WithCollectionsAsync(collections, async (services, client) =>
        {
            var prices = new ReplicatedDictionary<long, Price>(client, "prices");
            await new ReplicatedDictionary<string, string>(client, "settings").SetAsync("Shop:Banner", "Grüße");
            await File.WriteAllTextAsync(collections["cookie"], services.GetDataProtector("cookies").Protect("ann"));
            var kept = await prices.SetAsync(1, new Price("tea", 1.5m));
            var removed = await prices.SetAsync(2, new Price("milk", 2));
            await client.RequestAsync<IRaftReply>(new TakeSnapshot());
            Assert.True(await prices.TryCommitAsync(
                change => change.Require(1, kept).Remove(2, removed).Set(-3, new Price("cake", 3), ifVersion: 0)));
            Assert.False(await prices.TryCommitAsync(change => change.Remove(1).Require(2, removed)));
        });
        await DataTarball.PackAsync(collections.Path, Path.Combine(folder, Collections));

        await using (var server = StartEntities(entities))
        {
            await using var application = new Application(server);
            var ann = await application.StartAsync("ann");
            await ann.WriteAsync("deleted", new Tagged("before the snapshot", ["red"]));
            await ann.SaveAsync(LargeSnapshot);
            await ann.DeleteAsync(1);
            await ann.WriteAsync(new Named("named"), new Tagged("last", ["red"]));
            await server.Runtime.Backups.WriteAsync(entities[BackupFile]);
        }

        await DataTarball.PackAsync(entities.Path, Path.Combine(folder, Entities));
    }

    public static async Task ReadAsync(string folder)
    {
        using TemporaryDirectory collections = new(), entities = new(), journal = new();
        await DataTarball.UnpackAsync(Path.Combine(folder, Collections), collections.Path);
        await WithCollectionsAsync(collections, async (services, client) =>
        {
            Assert.Equal(
                new Dictionary<long, Price> { [1] = new("tea", 1.5m), [-3] = new("cake", 3) },
                (await new ReplicatedDictionary<long, Price>(client, "prices").GetAllAsync()).Value);
            Assert.Equal("Grüße", services.GetRequiredService<IConfiguration>()["Shop:Banner"]);
            var cookie = await File.ReadAllTextAsync(collections["cookie"]);
            Assert.Equal("ann", services.GetDataProtector("cookies").Unprotect(cookie));
            Assert.NotEqual(0, (await client.RequestAsync<RaftStatus>(new GetStatus())).Snapshot.Index);
        });

        // A server that still has its on-disk state replays none of the recorded commands, so also test a second copy of the
        // data without that state.
        await DataTarball.UnpackAsync(Path.Combine(folder, Entities), entities.Path);
        await DataTarball.UnpackAsync(Path.Combine(folder, Entities), journal.Path);
        Directory.Delete(StateOf(journal), recursive: true);
        foreach (var directory in new[] { entities, journal })
        {
            await using var server = StartEntities(directory);
            await AssertRecordedEntitiesAsync(server);
        }

        await using var fresh = new SingleEntityServer();
        await fresh.System.RestoreAsync(entities[BackupFile]);
        await AssertRecordedEntitiesAsync(fresh.System);
    }

    private static async Task AssertRecordedEntitiesAsync(EntityProcess server)
    {
        await using var application = new Application(server);
        var ann = await application.StartAsync("ann");
        var red = await application.ToListAsync(application.Queries.CurrentEventsByTag("red", Offset.NoOffset()));
        var all = await application.ToListAsync(application.Queries.CurrentEventsByPersistenceId("ann", 0, long.MaxValue));

        Assert.Equal([LargeSnapshot, new Named("named"), "last"], await ann.StateAsync());
        Assert.Equal(["before the snapshot", "last"], red.Select(static stored => stored.Event));
        Assert.Equal([2, 3, 4], all.Select(static stored => stored.SequenceNr));
        Assert.Equal(5, await ann.WriteAsync("today"));
    }

    private static string StateOf(TemporaryDirectory directory) => directory["entities", "one", "state"];

    private static EntityProcess StartEntities(TemporaryDirectory directory) => SingleEntityServer.Start(directory.Path, Address);

    private static async Task WithCollectionsAsync(TemporaryDirectory directory, Func<IServiceProvider, RaftClient, Task> work)
    {
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings
        {
            DisableDefaults = true,
            EnvironmentName = Environments.Development,
            Args = ["Raft:ServerId=one", $"Raft:Servers:one={Address}", $"Raft:Storage:Directory={directory.Path}"],
        });
        builder.Services.AddRaft(raft => raft.AddSharedSettings(builder.Configuration));
        builder.Services.AddDataProtection().SetApplicationName("shop").PersistKeysToRaft();
        using var host = builder.Build();
        await host.StartAsync().WaitAsync(EntityGroup.WaitTimeout);
        try
        {
            await work(
                host.Services, new RaftClient(host.Services.GetRequiredService<RaftClient>().Actor, EntityGroup.WaitTimeout));
        }
        finally
        {
            await host.StopAsync();
        }
    }

    private sealed record Price(string Item, decimal Amount);
}
