using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Raft.Hosting;

namespace Raft.Tests.Documentation;

/// <summary>The example from docs/guide/several-groups.md. <see cref="SeveralGroupsTests"/> runs it.</summary>
public static class SeveralGroupsExample
{
    // docs/guide/several-groups.md: state
    public sealed record Restock(string Item, int Count) : IRaftCommand<int>;
    public sealed record CountItems : IRaftQuery<int>;

    public sealed class Shelves : TypedStateMachine<Table<string, int>>
    {
        public Shelves()
        {
            Command<Restock, int>(restock => State[restock.Item] = State.GetValueOrDefault(restock.Item) + restock.Count);
            Query<CountItems, int>(_ => State.Values.Sum());
        }
    }

    // docs/guide/several-groups.md: groups
    public static class StockGroups
    {
        private const int Count = 4;

        public static IReadOnlyList<string> Names { get; } =
            [.. Enumerable.Range(0, Count).Select(number => $"stock-{number}-of-{Count}")];

        // Never change this function. It decides where each stored item is found.
        public static string Of(string item)
        {
            var hash = SHA256.HashData(Encoding.UTF8.GetBytes(item));
            return Names[(int)(BinaryPrimitives.ReadUInt32BigEndian(hash) % Count)];
        }
    }

    // docs/guide/several-groups.md: client
    public sealed class Stock(RaftRuntime raft)
    {
        public Task<int> RestockAsync(string item, int count) =>
            raft.GetClient(StockGroups.Of(item)).ApplyAsync(new Restock(item, count));

        // Each group responds at another moment, so the sum may never have been the total.
        public async Task<int> CountItemsAsync()
        {
            var reads = StockGroups.Names.Select(name => raft.GetClient(name).ReadAsync(new CountItems()));
            return (await Task.WhenAll(reads)).Sum();
        }
    }

    // docs/guide/several-groups.md: end
    public static void AddServers(IServiceCollection services)
    {
        // docs/guide/several-groups.md: servers
        services.AddSingleton<Stock>();
        services.AddRaft(raft =>
        {
            foreach (var name in StockGroups.Names)
            {
                raft.AddGroup<Shelves>(name);
            }
        });

        // docs/guide/several-groups.md: end
    }

    public static void AddClients(IServiceCollection services)
    {
        // docs/guide/several-groups.md: clients
        services.AddSingleton<Stock>();
        services.AddRaft(raft =>
        {
            foreach (var name in StockGroups.Names)
            {
                raft.AddClient(name, typeof(Restock), typeof(CountItems));
            }
        });

        // docs/guide/several-groups.md: end
    }
}
