using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.XmlEncryption;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Raft.AspNetCore.DataProtection;
using Raft.Collections;
using Raft.Hosting;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Collections.CollectionsGroup;
using static Raft.Tests.Documentation.CollectionsExample;

namespace Raft.Tests.Collections;

/// <summary>Tests dictionaries, shared settings and data protection keys on a real group.</summary>
public sealed class SharedStateTests(CollectionsGroup group) : IClassFixture<CollectionsGroup>
{
    [Fact]
    public void Single_application_group_resolves_without_a_key_alongside_the_collections_group() =>
        Assert.Same(group[0].GetRequiredKeyedService<RaftClient>("own"), group[0].GetRequiredService<RaftClient>());

    [Fact]
    public async Task Code_is_redeemed_once_and_a_rate_limit_keeps_its_period()
    {
        var codes = group.Open<string>("codes");
        await IssueAsync(codes, "ann", "4711");
        Assert.InRange((await codes.GetAsync("ann"))!.TimeToLive!.Value, TimeSpan.FromTicks(1), TimeSpan.FromMinutes(5));
        Assert.False(await RedeemAsync(codes, "ann", "0815"));
        Assert.True(await RedeemAsync(codes, "ann", "4711"));
        Assert.False(await RedeemAsync(codes, "ann", "4711"));

        var attempts = group.Open<int>("attempts");
        Assert.True(await MayTryAsync(attempts, "ann"));
        Assert.NotNull((await attempts.GetAsync("ann"))!.TimeToLive);
        Assert.True(await attempts.TryRenewAsync("ann", TimeSpan.FromDays(1)));
        await attempts.AddOrUpdateAsync("ann", 0, static count => count + 1);
        Assert.True(await MayTryAsync(attempts, "ann"));
        Assert.False(await MayTryAsync(attempts, "ann"));
        Assert.True((await attempts.GetAsync("ann"))!.TimeToLive > TimeSpan.FromHours(23));
    }

    [Fact]
    public async Task Watch_on_another_server_sees_each_kind_of_write_expire_but_no_renewal()
    {
        var leases = group.Open<int>("leases");
        var moment = TimeSpan.FromMilliseconds(1);
        var first = await leases.SetAsync("renewed", 1);
        await leases.SetAsync("permanent", 1, TimeSpan.FromDays(1));
        var last = await leases.SetAsync("permanent", 2);
        Assert.False(await leases.TryRenewAsync("renewed", moment, ifVersion: last));
        Assert.False(await leases.TryRenewAsync("absent", moment));
        Assert.True(await leases.TryRenewAsync("renewed", moment, ifVersion: first));
        await leases.TryAddAsync("added", 1, moment);
        await leases.TryUpdateAsync("updated", 1, version: 0, moment);
        await leases.TryCommitAsync(change => change.Set("committed", 1, timeToLive: moment));

        var changes = await CollectionsGroup.TakeAsync(group.Open<int>("leases", 1).WatchAfterAsync(last), 7);

        Assert.Equal(
            ["added", "committed", "renewed", "updated"],
            changes.Where(static change => change.IsExpired).Select(static change => change.Key).Order(StringComparer.Ordinal));
        Assert.Equal(new Versioned<int>(2, last), await leases.GetAsync("permanent"));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(-TimeSpan.TicksPerMillisecond)]
    [InlineData((3650 * TimeSpan.TicksPerDay) + TimeSpan.TicksPerMillisecond)]
    [InlineData(long.MaxValue)]
    public async Task Invalid_time_to_live_is_refused_by_every_write(long ticks)
    {
        var keys = group.Open<int>("invalid");
        var timeToLive = new TimeSpan(ticks);
        Func<Task>[] writes =
        [
            () => keys.SetAsync("a", 1, timeToLive),
            () => keys.TryAddAsync("a", 1, timeToLive),
            () => keys.TryUpdateAsync("a", 1, 0, timeToLive),
            () => keys.TryRenewAsync("a", timeToLive),
            () => keys.AddOrUpdateAsync("a", 1, static value => value, timeToLive),
            () => keys.TryCommitAsync(change => change.Set("a", 1, timeToLive: timeToLive)),
        ];

        await Assert.AllAsync(writes, static write => Assert.ThrowsAsync<ArgumentOutOfRangeException>("timeToLive", write));
        Assert.Null(await keys.GetAsync("a"));
    }

    [Fact]
    public async Task Concurrent_writers_lose_no_update_and_a_watcher_sees_only_whole_transactions()
    {
        var filled = await group.Open<int>("stock").SetAsync("here", 20);

        await Task.WhenAll(Enumerable.Range(0, 3).Select(async server =>
        {
            while (await MoveAsync(group.Open<int>("stock", server), "here", "there"))
            {
                await group.Open<int>("moves", server).AddOrUpdateAsync("all", 1, static count => count + 1);
            }
        }));

        Assert.Equal(20, (await group.Open<int>("moves", 1).GetAsync("all", ReadConsistency.Follower))!.Value);
        Assert.Equal(
            Enumerable.Range(1, 20).SelectMany(static moved => new[] { ("here", 20 - moved, false), ("there", moved, true) }),
            (await TakeAsync(group.Open<int>("stock", 2).WatchAfterAsync(filled), 40))
                .Select(static change => (change.Key, change.Value, change.IsLast)));
    }

    /// <summary>Akka.Remote drops a message that exceeds its maximum frame size.</summary>
    [Fact]
    public async Task Largest_allowed_values_pages_and_transactions_reach_every_server()
    {
        var large = group.Open<byte[]>("large");
        var first = await large.SetAsync("one", new byte[98_000]);
        Assert.True(await large.TryCommitAsync(static change =>
            Enumerable.Range(0, 1000).ToList().ForEach(key => change.Set($"{key}", new byte[74]))));

        for (var server = 0; server < 3; server++)
        {
            large = group.Open<byte[]>("large", server);
            var refused = await Assert.ThrowsAsync<RaftRequestException>(() => large.SetAsync("more", new byte[200_000]));
            Assert.IsType<TooLarge>(refused.Failure);
            Assert.Equal(172_000, (await large.GetAllAsync()).Value.Sum(static entry => entry.Value.Length));
            Assert.Equal("999", (await TakeAsync(large.WatchAfterAsync(first - 1), 1001))[^1].Key);
        }
    }

    [Fact]
    public async Task Every_process_sees_setting_changes_survives_an_invalid_one_and_starts_with_the_latest()
    {
        var settings = group.Open<string>("settings");
        ConcurrentQueue<string>[] seen = [new(), new(), new()];
        foreach (var (server, changes) in seen.Index())
        {
            Monitor(server).OnChange(shop => changes.Enqueue($"{shop.Discount} {shop.Banner}"));
        }

        await BeginSaleAsync(settings);
        await settings.SetAsync("Shop:Discount", "no number");
        await settings.RemoveAsync("Shop:Discount");
        await settings.SetAsync("SHOP:banner", "Closed");

        await Poll.UntilAsync(() => seen.All(static changes => changes.Contains("1 Closed")));
        Assert.All(seen, static changes => Assert.Equal(["20 Sale", "1 Sale", "1 Closed"], changes));
        await settings.SetAsync("shop:banner", "Ignored");
        await group.StopAsync(2);
        await group.StartAsync(2);
        Assert.Equal("Closed", group[2].GetRequiredService<IConfiguration>()["Shop:Banner"]);

        IOptionsMonitor<ShopOptions> Monitor(int server) => group[server].GetRequiredService<IOptionsMonitor<ShopOptions>>();
    }

    [Fact]
    public async Task Setting_that_differs_from_another_only_in_case_is_refused_unless_it_replaces_that_one()
    {
        var settings = group[0].GetRequiredKeyedService<IReplicatedDictionary<string, string>>("settings");
        await settings.SetAsync("Mail:Host", "old");
        Func<Task>[] writes =
        [
            () => settings.SetAsync("mail:host", "new"),
            () => settings.TryAddAsync("mail:host", "new"),
            () => settings.AddOrUpdateAsync("mail:host", "new", static host => host),
            () => settings.TryCommitAsync(static change => change.Set("mail:host", "new")),
            () => settings.TryCommitAsync(static change => change.Set("Mail:Port", "1").Set("mail:port", "2")),
        ];

        await Assert.AllAsync(writes, static async write => Assert.Contains(
            "only in case", (await Assert.ThrowsAsync<RaftRequestException>(write)).Message, StringComparison.Ordinal));
        Assert.Null(await settings.GetAsync("mail:host"));
        await settings.SetAsync("Mail:Host", "newer");
        Assert.True(await settings.TryCommitAsync(static change => change.Remove("Mail:Host").Set("mail:host", "newest")));
    }

    [Fact]
    public async Task Every_process_unprotects_data_from_the_others_until_the_keys_are_revoked()
    {
        var protectors = Enumerable.Range(0, 3).Select(server => group[server].GetDataProtector("cookies")).ToArray();
        var cookies = protectors.Select(static protector => protector.Protect("ann")).ToArray();
        await Poll.UntilAsync(() => Read().All(static text => text == "ann"));

        group[0].GetRequiredService<IKeyManager>().RevokeAllKeys(DateTimeOffset.UtcNow);

        await Poll.UntilAsync(() => Read().All(static text => text.Contains("revoked", StringComparison.Ordinal)));

        IEnumerable<string> Read() => protectors.SelectMany(_ => cookies, static (protector, cookie) =>
        {
            try
            {
                return protector.Unprotect(cookie);
            }
            catch (CryptographicException refused)
            {
                return refused.Message;
            }
        });
    }

    [Fact]
    public async Task Data_protection_key_created_before_a_future_revocation_date_triggers_no_refresh()
    {
        var stored = new ReplicatedDictionary<Guid, string>(group.Client(0), "revoked");
        var services = new ServiceCollection().AddLogging();
        services.AddDataProtection().PersistKeysToRaft("revoked")
            .AddKeyManagementOptions(static keys => keys.XmlEncryptor = new NullXmlEncryptor());
        await using var process = services.AddKeyedSingleton<IReplicatedDictionary<Guid, string>>("revoked", stored)
            .BuildServiceProvider();
        var (keys, filter, now) = (process.GetRequiredService<IKeyManager>(), new KeyChangeFilter(), DateTimeOffset.UtcNow);
        Assert.True(await RefreshesAsync());

        keys.CreateNewKey(now, now.AddDays(90));
        Assert.True(await RefreshesAsync());
        keys.RevokeAllKeys(now.AddHours(1));
        Assert.True(await RefreshesAsync());
        keys.CreateNewKey(now, now.AddDays(90));
        Assert.False(await RefreshesAsync());

        async Task<bool> RefreshesAsync() => filter.Update((await stored.GetAllAsync()).Value.Values);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Key_ring_refresh_after_an_undecryptable_key_creates_no_further_key()
    {
        using var oldCertificate = CollectionsGroup.CreateCertificate("old");
        using var newCertificate = CollectionsGroup.CreateCertificate("new");
        var keys = new ReplicatedDictionary<Guid, string>(group.Client(0), "rollout");
        await using ServiceProvider oldProcess = Build(oldCertificate), newProcess = Build(newCertificate);
        var protector = oldProcess.GetDataProtector("cookies");
        protector.Protect("ann");
        var now = DateTimeOffset.UtcNow;
        newProcess.GetRequiredService<IKeyManager>().CreateNewKey(now, now.AddDays(90));

        await oldProcess.GetRequiredService<RefreshingKeyManager>().RefreshAsync(protector, CancellationToken.None);

        // The key ring refresh continues in the background. Unprotecting data with an unknown key id waits for the refresh.
        var unknownKey = new EphemeralDataProtectionProvider().CreateProtector("cookies").Protect("ann");
        Assert.Throws<CryptographicException>(() => protector.Unprotect(unknownKey));
        Assert.Equal(2, (await keys.GetAllAsync()).Value.Count);
        Assert.Equal("ann", protector.Unprotect(protector.Protect("ann")));

        ServiceProvider Build(X509Certificate2 certificate)
        {
            var services = new ServiceCollection().AddLogging();
            services.AddDataProtection().PersistKeysToRaft("rollout").ProtectKeysWithCertificate(certificate);
            return services.AddKeyedSingleton<IReplicatedDictionary<Guid, string>>("rollout", keys).BuildServiceProvider();
        }
    }
}
