using System.Text.Json;
using System.Text.Json.Serialization;
using Raft.Collections;
using Raft.TestKit;

namespace Raft.Tests.Collections;

/// <summary>Tests that a renamed property of a dictionary's values never reads as its default.</summary>
public sealed class RenamedPropertyTests
{
    private readonly RaftTestGroup _group = RaftTestGroup.ForDictionaries(servers: 1);

    [Fact]
    public async Task Renamed_property_fails_every_read_and_changes_nothing()
    {
        var version = await Open<Account>().SetAsync("ann", new("ann", 100));
        var renamed = Open<Renamed>();

        await RefusedAsync(renamed.GetAsync("ann"));
        await RefusedAsync(renamed.GetAsync("ann", TimeSpan.FromMinutes(1)));
        await RefusedAsync(renamed.GetAllAsync());
        await RefusedAsync(renamed.WatchAsync().FirstAsync().AsTask());
        await RefusedAsync(renamed.AddOrUpdateAsync("ann", new("ann", 1), static old => old with { Amount = old.Amount + 1 }));
        await Assert.ThrowsAsync<RaftRequestException>(() => renamed.TryUpdateAsync("ann", new("ann", 1), version));
        await Assert.ThrowsAsync<RaftRequestException>(
            () => renamed.TryCommitAsync(change => change.Set("ann", new("ann", 1), version)));

        Assert.Equal(100, (await Open<Declared>().GetAsync("ann"))!.Value.Amount);
        Assert.Equal(0, (await Open<Replaced>().GetAsync("ann"))!.Value.Amount);

        static async Task RefusedAsync(Task read) => Assert.Matches(
            """Renamed.Balance.*Renamed.Amount.*PayloadName\("Balance"\).*RemovedProperty\("Balance"\)""",
            (await Assert.ThrowsAsync<InvalidDataException>(() => read)).Message);
    }

    [Fact]
    public async Task Renamed_property_is_found_at_any_depth_and_in_any_object()
    {
        var account = new Account("ann", 100);

        Assert.True(await IsRefusedAsync<List<Account?>, List<Renamed?>>([null, account]));
        Assert.True(await IsRefusedAsync<Dictionary<string, Account[]>, Dictionary<string, Renamed[]>>(
            new() { ["a"] = [account] }));
        Assert.True(await IsRefusedAsync<Dictionary<Account, int>, Dictionary<Renamed, int>>(new() { [account] = 1 }));
        Assert.True(await IsRefusedAsync<(int, Account), (int, Renamed)>((1, account)));
        Assert.True(await IsRefusedAsync<Payment, RenamedPayment>(new Card(100)));
        Assert.True(await IsRefusedAsync<Outer, Moved>(new(new("ann"), 100)));
        Assert.True(await IsRefusedAsync<Account, Extensible>(account));
        Assert.True(await IsRefusedAsync<Account, Guarded>(account));

        // The new default may differ from the old one.
        Assert.True(await IsRefusedAsync<Account, Renamed>(new("ann", 0)));
    }

    [Fact]
    public async Task Added_property_and_its_rollback_are_read()
    {
        Assert.False(await IsRefusedAsync<Holder, Account>(new("ann")));
        Assert.False(await IsRefusedAsync<Account, Holder>(new("ann", 100)));
        Assert.False(await IsRefusedAsync<Account, Cached>(new("ann", 100)));
        Assert.False(await IsRefusedAsync<Holder, Account>(new(null!)));
        Assert.False(await IsRefusedAsync<Account, ExtensibleWithValue>(new("ann", 100)));
    }

    private IReplicatedDictionary<string, TValue> Open<TValue>()
        where TValue : notnull => _group.GetDictionary<string, TValue>("accounts");

    private async Task<bool> IsRefusedAsync<TWritten, TRead>(TWritten value)
        where TWritten : notnull
        where TRead : notnull
    {
        await Open<TWritten>().RemoveAsync("key");
        await Open<TWritten>().SetAsync("key", value);
        try
        {
            return await Open<TRead>().GetAsync("key") is null;
        }
        catch (InvalidDataException refused) when (refused.Message.Contains("PayloadName(\"Balance\")", StringComparison.Ordinal))
        {
            return true;
        }
    }

    private sealed record Holder(string Owner);

    private sealed record Account(string Owner, long Balance);

    private sealed record Renamed(string Owner, long Amount);

    private sealed record Declared(string Owner, [PayloadName("Balance")] long Amount);

    [RemovedProperty("Balance")]
    private sealed record Replaced(string Owner, long Amount);

    private sealed record Cached(string Owner, [property: NotStored] int Scratch);

    private sealed record Outer(Holder Inner, long Balance);

    private sealed record Moved(Account Inner);

    private sealed record Guarded(string Owner, long Amount)
    {
        public long Amount { get; } = Amount > 0 ? Amount : throw new ArgumentOutOfRangeException(nameof(Amount));
    }

    private sealed record Extensible(string Owner, long Amount)
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Rest { get; init; }
    }

    private sealed record ExtensibleWithValue(string Owner, [MissingValue(0)] long Amount)
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Rest { get; init; }
    }

    [JsonDerivedType(typeof(Card), "card")]
    private abstract record Payment;

    private sealed record Card(long Balance) : Payment;

    [JsonDerivedType(typeof(RenamedCard), "card")]
    private abstract record RenamedPayment;

    private sealed record RenamedCard(long Amount) : RenamedPayment;
}
