using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Protocol.Stored;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Node.Consensus.State;

/// <summary>
/// "A server always uses the latest configuration in its log, regardless of whether the entry is committed" (4.1).
/// </summary>
public sealed class ConfigurationHistoryTests
{
    private readonly ConfigurationHistory _history = new();

    [Fact]
    public void History_starts_with_an_empty_configuration()
    {
        Assert.Same(Configuration.Empty, _history.Latest);
        Assert.Equal(0, _history.LatestIndex);
        Assert.False(_history.Append(Entry(1, 1)));
        Assert.Same(Configuration.Empty, _history.Latest);
    }

    [Fact]
    public void Configuration_takes_effect_when_it_is_appended()
    {
        Append(1, 3);
        Append(5, 4);
        Assert.Equal((WithVoters(4), 5), (_history.Latest, _history.LatestIndex));
    }

    [Fact]
    public void History_finds_the_first_configuration_above_a_state_machine_version()
    {
        Configuration group = new([new Server(new ServerId("n1"), "akka.tcp://raft@n1:1")], new GroupIdentity(7));
        foreach (var (index, version) in new[] { (1, 0), (5, 1), (7, 1), (9, 3) })
        {
            _history.Append(
                new LogEntry(
                    index,
                    1,
                    EntryKind.Configuration,
                    ConfigurationCodec.Encode(group.WithStateMachineVersion(version)),
                    default,
                    0));
        }

        long? FirstAbove(int version) => _history.FindFirstUnsupported(found => found.StateMachineVersion <= version);

        Assert.Equal((5L, 9L, 9L, null), (FirstAbove(0), FirstAbove(1), FirstAbove(2), FirstAbove(3)));
        _history.TruncateFrom(9);
        Assert.Null(FirstAbove(1));
        Assert.Throws<ArgumentOutOfRangeException>(() => group.WithStateMachineVersion(2).WithStateMachineVersion(1));
        Assert.Equal(2, group.WithStateMachineVersion(2).Without(new ServerId("n2")).With(group.Servers[0]).StateMachineVersion);
    }

    [Fact]
    public void Truncation_restores_the_previous_configuration()
    {
        Append(1, 3);
        Append(5, 4);
        Append(7, 5);
        Assert.False(_history.TruncateFrom(8));
        Assert.True(_history.TruncateFrom(5));
        Assert.Equal((WithVoters(3), 1), (_history.Latest, _history.LatestIndex));
        Assert.True(_history.TruncateFrom(1));
        Assert.Same(Configuration.Empty, _history.Latest);
    }

    [Fact]
    public void Commit_and_compaction_keep_the_configurations_that_truncation_can_restore()
    {
        Append(1, 3);
        Append(5, 4);
        Append(7, 5);
        _history.Commit(6);
        _history.CompactTo(6);
        Assert.Equal(WithVoters(5), _history.Latest);
        Assert.True(_history.TruncateFrom(7));
        Assert.Equal((WithVoters(4), 5), (_history.Latest, _history.LatestIndex));
        _history.Commit(100);
        _history.CompactTo(100);
        Assert.Equal(WithVoters(4), _history.Latest);
    }

    private void Append(long index, int size) => Assert.True(_history.Append(ConfigurationEntry(index, 1, WithVoters(size))));

    private static Configuration WithVoters(int size) =>
        new([.. Voters(size).Select(static id => new Server(id, $"akka.tcp://raft@{id}:4053"))]);
}
