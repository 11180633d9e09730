using Raft.TestKit.Groups;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Client;

/// <summary>Tests that a followed table is either current or fails, and never keeps old rows without a signal.</summary>
public sealed class TableFollowerTests
{
    private static readonly TimeSpan WatchTimeout = new RaftClientSettings { Group = "test" }.WatchTimeout;

    private readonly ScriptedGroup _group = new(1, static () => new Scripted<Table<int, string>>([]));
    private TimeSpan _now;
    private TimeSpan _outageEnd;

    public static TheoryData<int> Seeds => [.. Enumerable.Range(0, 6)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Only_an_outage_beyond_the_watch_timeout_ends_the_stream(int seed)
    {
        RaftFailure[] failures = [new ChangesCompacted(1), new Overloaded(1, TimeSpan.Zero), new Unavailable("it restarts")];
        var failure = failures[seed % failures.Length];
        var random = new Random(seed);
        await using var updates = Follow(failure);
        await updates.MoveNextAsync();
        for (var round = 0; round < 10; round++)
        {
            _group.Do<Scripted<Table<int, string>>>(table => table.Data[1] = $"{round}");
            _outageEnd = _now + (WatchTimeout * 0.9 * random.NextDouble());
            await updates.MoveNextAsync();
            Assert.Equal($"{round}", updates.Current.Rows[1]);
        }

        var startedAt = _now;
        _outageEnd = _now + (3 * WatchTimeout);
        var end = await Assert.ThrowsAsync<RaftRequestException>(() => updates.MoveNextAsync().AsTask());

        Assert.Contains(failure.Message, Assert.IsType<DeadlineExceeded>(end.Failure).Reason, StringComparison.Ordinal);
        Assert.InRange(_now - startedAt, WatchTimeout, 1.1 * WatchTimeout);
    }

    [Fact]
    public async Task Watch_that_has_timed_out_is_not_repeated()
    {
        var timeout = new DeadlineExceeded(RaftOutcome.NotDone, 1, "no server responded");
        await using var updates = Follow(timeout);
        await updates.MoveNextAsync();
        _outageEnd = _now + (WatchTimeout / 2);

        var end = await Assert.ThrowsAsync<RaftRequestException>(() => updates.MoveNextAsync().AsTask());

        Assert.Same(timeout, end.Failure);
    }

    private IAsyncEnumerator<TableUpdate<int, string>> Follow(RaftFailure duringOutage)
    {
        return new TestClient(Ask, () => _now, release: null).FollowAsync<int, string>("State").GetAsyncEnumerator();

        object Ask(IRaftRequest request, TimeSpan timeout)
        {
            _now += TimeSpan.FromSeconds(1);
            return _now < _outageEnd ? duringOutage : _group.Ask(request);
        }
    }
}
