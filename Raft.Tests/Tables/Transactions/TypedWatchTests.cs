using System.Reflection;
using Raft.TestKit;

namespace Raft.Tests.Tables.Transactions;

public sealed class TypedWatchTests
{
    private readonly RaftTestGroup _group = new(3, static () => new Planner());

    [Fact]
    public async Task Watch_continues_a_read_and_resumes_without_a_gap()
    {
        _group.Apply(new Announce("n/before", 1));
        var (_, revision) = await _group.Client().ReadWithRevisionAsync(new GetRung());
        _group.Apply(new Announce("n/a", 0, OtherKey: "n/b"));
        _group.Apply(new Ring("another table"));
        _group.Apply(new Announce("n/before", 1));
        _group.Apply(new Announce("n/a", null));
        _group.Kill(_group.Leader);

        var changes = await TakeAsync(_group.Client().WatchAsync<string, int>("Numbers", revision), 3);

        Assert.Equal([("n/a", false), ("n/b", false), ("n/a", true)], changes.Select(static one => (one.Key, one.IsRemoved)));
        Assert.Equal([revision, revision + 1], changes.Take(2).Select(static one => one.ResumeAfter));
    }

    [Fact]
    public void Watch_of_a_test_double_names_the_interface_that_it_lacks()
    {
        var group = DispatchProxy.Create<IRaftGroup, UnusedGroup>();

        var refusal = Assert.Throws<NotSupportedException>(() => group.WatchAsync<string, int>("Numbers"));

        Assert.Contains(nameof(ITableWatcher), refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Watch_from_before_a_restored_snapshot_ends_instead_of_skipping_changes()
    {
        var group = new RaftTestGroup(1, static () => new Planner());
        var (_, revision) = await group.Client().ReadWithRevisionAsync(new GetRung());
        group.Apply(new Announce("a", 2));
        group.TakeSnapshot("n1");
        group.Restart("n1");
        group.Apply(new Announce("a", 3));

        var failure = await Assert.ThrowsAsync<RaftRequestException>(
            () => TakeAsync(group.Client().WatchAsync<string, int>("Numbers", revision), 1));

        Assert.IsType<ChangesCompacted>(failure.Failure);
    }

    [Fact]
    public async Task Watch_of_another_table_key_or_row_type_fails_instead_of_staying_silent()
    {
        var client = _group.Client();
        var (_, revision) = await client.ReadWithRevisionAsync(new GetRung());
        _group.Apply(new Announce("a", 1));

        Assert.Contains("it has 'Rung', 'Numbers'", (await FailAsync(client.WatchAsync<string, int>("numbers"))).Message);
        Assert.IsType<WrongResultType>(await FailAsync(client.WatchAsync<Guid, int>("Numbers", revision)));
        Assert.IsType<WrongResultType>(await FailAsync(client.WatchAsync<string, Letter>("Numbers", revision)));

        static async Task<RaftFailure> FailAsync<T>(IAsyncEnumerable<T> watch) =>
            (await Assert.ThrowsAsync<RaftRequestException>(() => TakeAsync(watch, 1))).Failure;
    }

    private static async Task<List<T>> TakeAsync<T>(IAsyncEnumerable<T> stream, int count)
    {
        var items = new List<T>();
        await using var next = stream.GetAsyncEnumerator();
        while (items.Count < count && await next.MoveNextAsync())
        {
            items.Add(next.Current);
        }

        return items;
    }

    public class UnusedGroup : DispatchProxy
    {
        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => throw new InvalidOperationException();
    }
}
