using Microsoft.Extensions.Logging.Abstractions;
using Raft.Hosting;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Hosting;

/// <summary>Tests a client whose contracts are those of an earlier release, over a real connection.</summary>
public sealed class OtherReleaseClientTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Old_client_gets_true_values_or_a_failure_and_the_new_release_converts()
    {
        await using var server = RaftRuntime.Start(
            static raft => raft.AddGroup<Shop>("shop")
                .UseTemporaryServer()
                .AddHocon("raft.state-machine.max-version = 0"),
            loggers: NullLoggerFactory.Instance);
        var port = ((ExtendedActorSystem)server.ActorSystem).Provider.DefaultAddress.Port;
        Type[] contracts = [typeof(Put<Euros>), typeof(Get<Euros>)];
        await using var client = RaftRuntime.Start(
            raft => raft.AddClient("shop", contracts),
            RaftConfigurationTests.Of($"Servers=local@127.0.0.1:{port}", "Address=127.0.0.1:0"),
            NullLoggerFactory.Instance);
        var own = server.GetClient("shop");
        var old = client.GetClient("shop");
        await own.ApplyAsync(new Put<Cents>(new(600)), Timeout);
        var (_, revision) = await own.ReadWithRevisionAsync(new Get<Cents>(), Timeout);

        var command = await Assert.ThrowsAsync<RaftRequestException>(() => old.ApplyAsync(new Put<Euros>(new(9)), Timeout));
        var query = await Assert.ThrowsAsync<RaftRequestException>(() => old.ReadAsync(new Get<Euros>(), timeout: Timeout));
        await own.ApplyAsync(new Put<Cents>(new(700)), Timeout);

        Assert.Contains("'Row.Price' is stored as decimal, but is long", command.Message);
        Assert.Contains("'Price' is stored as long, but is decimal", query.Message);
        Assert.Equal(new Cents(700), await WatchAsync<Cents>(own, revision));
        Assert.Equal(new Euros(7), await WatchAsync<Euros>(old, revision));
    }

    private static async Task<TRow?> WatchAsync<TRow>(IRaftGroup group, long after)
    {
        using var timeout = new CancellationTokenSource(Timeout);
        await using var changes = group.WatchAsync<int, TRow>("State", after, timeout.Token).GetAsyncEnumerator();
        Assert.True(await changes.MoveNextAsync());
        return changes.Current.Value;
    }

    [PayloadName("Product")]
    private sealed record Euros(decimal Price);

    [PayloadName("Product")]
    private sealed record Cents(long Price);

    private sealed record Put<TRow>(TRow Row) : IRaftCommand;

    private sealed record Get<TRow> : IRaftQuery<TRow>;

    private sealed class Shop : TypedStateMachine<Table<int, Cents>>
    {
        public Shop()
        {
            Migrate(all => all, 1, (Euros old) => new Cents((long)(100 * old.Price)), row => new Euros(row.Price / 100m));
            Command<Put<Cents>>(put => State[1] = put.Row);
            Query<Get<Cents>, Cents>(_ => State[1]);
        }
    }
}
