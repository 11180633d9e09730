using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Raft.Collections;
using Raft.Hosting;

namespace Raft.Tests.Documentation;

/// <summary>
/// The examples from three documentation pages. <c>ReadmeTests</c> checks that they match the pages, and
/// <c>SharedStateTests</c> runs them.
/// </summary>
public static class CollectionsExample
{
    public static void Add(IHostApplicationBuilder builder, X509Certificate2 certificate)
    {
        // docs/guide/aspnet-core.md: add
        builder.Services.AddRaft(raft => raft.AddSharedSettings(builder.Configuration));
        builder.Services.Configure<ShopOptions>(builder.Configuration.GetSection("Shop"));

        // docs/guide/aspnet-core.md: end
        // docs/guide/aspnet-core.md: keys
        builder.Services.AddDataProtection().SetApplicationName("shop").PersistKeysToRaft()
            .ProtectKeysWithCertificate(certificate);

        // docs/guide/aspnet-core.md: end
    }

    // docs/guide/aspnet-core.md: change
    public static Task BeginSaleAsync([FromKeyedServices("settings")] IReplicatedDictionary<string, string> settings) =>
        settings.TryCommitAsync(change => change.Set("Shop:Discount", "20").Set("Shop:Banner", "Sale"));

    // docs/guide/aspnet-core.md: end
    // docs/guide/collections.md: move
    public static async Task<bool> MoveAsync(IReplicatedDictionary<string, int> stock, string from, string to)
    {
        while (await stock.GetAsync(from) is { Value: > 0 } source)
        {
            var target = await stock.GetAsync(to);
            if (await stock.TryCommitAsync(change => change
                .Set(from, source.Value - 1, ifVersion: source.Version)
                .Set(to, (target?.Value ?? 0) + 1, ifVersion: target?.Version ?? 0)))
            {
                return true;
            }
        }

        return false; // The source is out of stock.
    }

    // docs/guide/collections.md: end
    // docs/guide/collections.md: code
    public static Task IssueAsync(IReplicatedDictionary<string, string> codes, string user, string code) =>
        codes.SetAsync(user, code, TimeSpan.FromMinutes(5));

    public static async Task<bool> RedeemAsync(IReplicatedDictionary<string, string> codes, string user, string code) =>
        await codes.GetAsync(user) is { } issued && issued.Value == code
        && await codes.TryCommitAsync(change => change.Remove(user, ifVersion: issued.Version));

    // docs/guide/collections.md: end
    // docs/guide/collections.md: limit
    public static async Task<bool> MayTryAsync(IReplicatedDictionary<string, int> attempts, string user) =>
        await attempts.IncrementAsync(user, 1, TimeSpan.FromMinutes(1)) <= 3;

    // docs/guide/collections.md: end
    public sealed class ShopOptions
    {
        public int Discount { get; set; }

        public string? Banner { get; set; }
    }
}
