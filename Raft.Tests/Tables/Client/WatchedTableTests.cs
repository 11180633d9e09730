using Raft.TestKit.Groups;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Client;

/// <summary>Tests that a watcher of any release gets the true value or a failure.</summary>
public sealed class WatchedTableTests
{
    private readonly ScriptedGroup _group = new(1, static () => new Prices<Euros>());

    public WatchedTableTests() => _group.Do(static (Prices<Euros> old) => old.Data[1] = new(7));

    private enum Size
    {
        Small,
        Large,
    }

    [Fact]
    public async Task Watch_of_the_new_release_survives_its_migration()
    {
        await using var watch = Watch<int, Cents>(static () => new Migrated());
        Assert.Equal(new Cents(700), await NextAsync(watch));

        Deploy(static () => new Migrated(), new Cents(1999));

        Assert.Equal(new Cents(1999), await NextAsync(watch));
    }

    [Theory]
    [InlineData(true, "it has passed migration 1")]
    [InlineData(false, "may mean version 0")]
    public async Task Watch_of_the_old_release_fails_at_a_row_with_a_new_meaning(bool hasClass, string reason)
    {
        await using var watch = Watch<int, Euros>(hasClass ? static () => new Prices<Euros>() : null);
        Assert.Equal(new Euros(7), await NextAsync(watch));

        Deploy(static () => new Rescaled(), new Euros(1999));

        Assert.Contains(reason, await FailAsync(watch));
    }

    [Fact]
    public async Task Watcher_with_only_the_contracts_survives_an_added_property()
    {
        Deploy(static () => new Prices<Noted>(), new Noted(8, "new"));
        await using var old = Watch<int, Euros>(release: null);
        await using var upgraded = Watch<long, Noted>(release: null);

        Assert.Equal((new Euros(7), new Euros(8)), (await NextAsync(old), await NextAsync(old)));
        Assert.Equal((new Noted(7), new Noted(8, "new")), (await NextAsync(upgraded), await NextAsync(upgraded)));
    }

    [Fact]
    public async Task Watcher_whose_types_would_decode_another_value_fails()
    {
        Assert.Contains("lacks the stored property 'Amount'", await FailAsync(Watch<int, Cents>(release: null)));
        Assert.Contains("'key' is stored as int, but is an enum", await FailAsync(Watch<Size, Euros>(release: null)));
    }

    [Fact]
    public async Task Watcher_whose_constructor_would_change_a_value_fails() =>
        Assert.Contains("changes the stored 'Capped.Amount'", await FailAsync(Watch<int, Capped>(release: null)));

    private static async Task<TRow?> NextAsync<TKey, TRow>(IAsyncEnumerator<Change<TKey, TRow>> watch)
    {
        Assert.True(await watch.MoveNextAsync());
        return watch.Current.Value;
    }

    private static async Task<string> FailAsync<TKey, TRow>(IAsyncEnumerator<Change<TKey, TRow>> watch) =>
        Assert.IsType<WrongResultType>((await Assert.ThrowsAsync<RaftRequestException>(() => NextAsync(watch))).Failure).Message;

    private IAsyncEnumerator<Change<TKey, TRow>> Watch<TKey, TRow>(Func<IStateMachine>? release)
    {
        var polls = 0;
        var client = new TestClient((request, _) => _group.Ask(request), () => TimeSpan.FromSeconds(polls++), release);
        return client.WatchAsync<TKey, TRow>("State", after: 0).GetAsyncEnumerator();
    }

    private void Deploy<TRow>(Func<Prices<TRow>> release, TRow row)
        where TRow : notnull
    {
        _group.Deploy(release);
        _group.Advance(seconds: 10);
        _group.Do((Prices<TRow> prices) => prices.Data[2] = row);
    }

    private sealed record Euros(int Amount);

    private sealed record Noted(int Amount, string Note = "none");

    private sealed record Cents(int Value);

    private sealed record Capped(int Amount)
    {
        public int Amount { get; } = Math.Min(Amount, 5);
    }

    private class Prices<TRow> : Scripted<Table<int, TRow>>
        where TRow : notnull;

    private sealed class Migrated : Prices<Cents>
    {
        public Migrated() => Migrate(
            static prices => prices, 1, static (Euros old) => new Cents(100 * old.Amount), static row => new(row.Value / 100));
    }

    private sealed class Rescaled : Prices<Euros>
    {
        public Rescaled() => Migrate(
            static prices => prices, 1, static (Euros old) => new Euros(100 * old.Amount), static row => new(row.Amount / 100));
    }
}
