using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Raft.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;
using static Raft.Tests.Documentation.SeveralGroupsExample;

namespace Raft.Tests.Documentation;

/// <summary>Runs the example of docs/guide/several-groups.md, in one cluster and in two.</summary>
public sealed class SeveralGroupsTests : IDisposable
{
    // The groups were computed with sha256sum, so they do not depend on the example's code or on this process.
    private static readonly (string Item, int Group)[] Items =
        [("apple", 2), ("pear", 3), ("plum", 2), ("fig", 0), ("lime", 3), ("kiwi", 2), ("olive", 1)];

    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Each_item_is_stored_only_in_the_group_of_its_hash()
    {
        using var server = await StartAsync(AddServers, ServerSettings("only", HostGroup.FreePorts(1)[0]));
        var stock = server.Services.GetRequiredService<Stock>();

        await RestockAllAsync(stock);

        var raft = server.Services.GetRequiredService<RaftRuntime>();
        foreach (var (group, name) in StockGroups.Names.Index())
        {
            Assert.Equal(Items.Count(item => item.Group == group), await raft.GetClient(name).ReadAsync(new CountItems()));
        }

        Assert.Equal(Items.Length, await stock.CountItemsAsync());
        await server.StopAsync();
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Client_only_process_reaches_two_clusters_and_uses_one_while_the_other_is_down()
    {
        var ports = HostGroup.FreePorts(3);
        using var first = await StartAsync(AddGroups(0, 1), ServerSettings("first", ports[0]));
        using var second = await StartAsync(AddGroups(2, 3), ServerSettings("second", ports[1]));
        var settings = new Dictionary<string, string?> { ["Raft:Address"] = $"127.0.0.1:{ports[2]}" };
        foreach (var (group, name) in StockGroups.Names.Index())
        {
            settings[$"Raft:Groups:{name}:Servers"] = $"n1@127.0.0.1:{ports[group / 2]}";
        }

        using var client = await StartAsync(AddClients, settings);
        var stock = client.Services.GetRequiredService<Stock>();
        await RestockAllAsync(stock);
        Assert.Equal(Items.Length, await stock.CountItemsAsync());

        await second.StopAsync();

        Assert.Equal(2, await stock.RestockAsync(Items.First(static item => item.Group < 2).Item, 1));
        var lost = client.Services.GetRequiredService<RaftRuntime>().GetClient(StockGroups.Names[2]);
        await Assert.ThrowsAsync<RaftRequestException>(() => lost.ReadAsync(new CountItems(), timeout: TimeSpan.FromSeconds(1)));
        await client.StopAsync();
        await first.StopAsync();
    }

    private static async Task RestockAllAsync(Stock stock)
    {
        foreach (var (item, _) in Items)
        {
            Assert.Equal(1, await stock.RestockAsync(item, 1));
        }
    }

    private static Action<IServiceCollection> AddGroups(int first, int second) => services =>
        services.AddRaft(raft => raft.AddGroup<Shelves>(StockGroups.Names[first]).AddGroup<Shelves>(StockGroups.Names[second]));

    private static async Task<IHost> StartAsync(Action<IServiceCollection> addRaft, Dictionary<string, string?> settings)
    {
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Configuration.AddInMemoryCollection(settings);
        addRaft(builder.Services);
        builder.Services.AddRaft(
            static raft => raft.ConfigureClients(static client => client with { Timeout = TimeSpan.FromMinutes(1) }));
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }

    private Dictionary<string, string?> ServerSettings(string cluster, int port) => new()
    {
        ["Raft:ServerId"] = "n1",
        ["Raft:AutoInit"] = "true",
        ["Raft:Servers"] = $"n1@127.0.0.1:{port}",
        ["Raft:Storage:Directory"] = _directory[cluster],
    };
}
