using Raft.Partitions;
using Raft.TestKit;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Releases;

/// <summary>Tests that the data of one partition decides what a release may do in the others.</summary>
public sealed class PartitionedReleaseTests
{
    private readonly RaftTestPartitionedGroup _group;
    private readonly string _here;
    private readonly string _there;
    private Func<IStateMachine> _release = static () => new Release<int>();

    public PartitionedReleaseTests()
    {
        _group = new RaftTestPartitionedGroup(servers: 1, partitions: 2, () => _release());
        _here = FindKeyIn(partition: 1);
        _there = FindKeyIn(partition: 2);
    }

    [Fact]
    public void Changed_type_is_refused_in_an_empty_partition_until_the_table_is_empty_in_all()
    {
        Store(_here, 5);

        Deploy(static () => new Release<string>());
        Assert.Contains("cannot use State", Assert.Throws<RaftRequestException>(() => Store(_there, "five")).Message);

        Deploy(static () => new Release<int>());
        _group.Apply(_here, Scripts.Command<Release<int>>(static (release, _) => $"{release.Data.Remove(0)}"));
        Deploy(static () => new Release<string>());
        Store(_there, "five");
    }

    [Fact]
    public void Unconvertible_row_in_one_partition_keeps_the_rollback_of_all_possible()
    {
        Store(_here, int.MaxValue);
        Store(_there, 5);

        Deploy(static () => new Doubling.Release<int>());
        Deploy(static () => new Release<int>());
        Store(_there, 6);

        Store(_here, 7);
        Deploy(static () => new Doubling.Release<int>());
        _group.Split(partition: 2);
        Store(_there, 13);
        Assert.Equal(1, _group.Map.ApprovedVersion);
    }

    private string FindKeyIn(int partition) =>
        Enumerable.Range(0, 100).Select(static number => $"{number}").First(key => _group.Map.Owners[Slots.Of(key)] == partition);

    private void Store<T>(string key, T value)
        where T : notnull => _group.Apply(key, Scripts.Command<Release<T>>((release, _) => $"{release.Data[0] = value}"));

    private void Deploy(Func<IStateMachine> release)
    {
        _group.Advance(TimeSpan.FromSeconds(10));
        _group.Kill("n1");
        _release = release;
        _group.Start("n1");
        _group.Advance(TimeSpan.FromSeconds(20));
    }

    private class Release<T> : Scripted<Table<int, T>>
        where T : notnull;

    // A test group compares the names of its state machines' classes.
    private static class Doubling
    {
        public sealed class Release<T> : PartitionedReleaseTests.Release<int>
        {
            public Release() => Migrate(static all => all, 1, static (int old) => checked(2 * old), static next => next / 2);
        }
    }
}
