using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Tables;

/// <summary>Tests that a server whose release cannot read the rows does no harm until it is rolled back.</summary>
public sealed class RefusedReleaseTests
{
    [Fact]
    public void Refused_release_writes_no_rows_to_an_empty_table()
    {
        var group = new ScriptedGroup(1, static () => new Scripted<UsedAndEmpty<int>>());
        group.Do<Scripted<UsedAndEmpty<int>>>(static release => release.Data.Used[0] = new Row<int>(5));

        group.Deploy(static () => new Scripted<UsedAndEmpty<string>>());
        var refused = Assert.IsAssignableFrom<RaftFailure>(group.Ask(new Apply(StoreInEmpty("B5"))));

        Assert.Contains("is stored as int", refused.Message, StringComparison.Ordinal);
        group.Deploy(static () => new Scripted<UsedAndEmpty<int>>());
        Assert.Equal("6", Assert.IsType<Applied>(group.Ask(new Apply(StoreInEmpty(6)))).Result);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void Refused_release_is_no_target_of_a_leadership_transfer(int position)
    {
        var group = Start();
        var leader = group.Leader;
        var deployed = group.Group.Servers.Where(server => server != leader).ElementAt(position);
        group.Configure = ScriptedGroup.With(static settings => settings with { LeaderPriority = 9 });
        group.Deploy(static () => new Release<string>(), deployed);
        group.Advance(seconds: 30);

        Assert.Same(leader, group.Leader);
        var refused = Assert.IsType<LeadershipTransferFailed>(group.Ask(new TransferLeadership(deployed.Id)));
        Assert.Contains("roll it back", refused.Message, StringComparison.Ordinal);
        Assert.NotEqual(deployed.Id, Assert.IsType<LeadershipTransferred>(group.Ask(new TransferLeadership())).LeaderId);
    }

    [Fact]
    public void Leader_with_a_refused_release_stays_only_until_a_voter_is_rolled_back()
    {
        var group = Start();
        group.Deploy(static () => new Release<string>());
        var term = group.Status.Term;
        group.Advance(seconds: 30);
        Assert.Equal(term, group.Status.Term);

        var leader = group.Leader;
        var rolledBack = group.Group.Servers.First(server => server != leader);
        group.Deploy(static () => new Release<int>(), rolledBack);
        group.Advance(seconds: 10);

        Assert.Same(rolledBack, group.Leader);
        Assert.IsType<Applied>(group.Ask(new Apply(Store(6))));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Refused_release_on_all_servers_begins_no_migration(int servers)
    {
        var group = new ScriptedGroup(servers, static () => new Reminding());
        group.Do<Reminding>(static release => release.Data.Rows[0] = new Row<int>(5));

        group.Deploy(static () => new Migrating<string>());
        group.Advance(seconds: 30);

        Assert.Equal(0, group.Status.Configuration.StateMachineVersion);
        group.Deploy(static () => new Reminding());
        Assert.Equal(5, group.Get(static (Reminding release) => release.Data.Rows[0].Value));
        group.Deploy(static () => new Migrating<int>());
        group.Advance(seconds: 30);
        Assert.Equal(1, group.Status.Configuration.StateMachineVersion);
    }

    [Fact]
    public void Migration_waits_for_a_timer_of_the_last_old_leader()
    {
        var group = new ScriptedGroup(3, static () => new Reminding());
        var last = group.Leader;
        var others = group.Group.Servers.Where(server => server != last).ToArray();
        group.Deploy(static () => new Migrating<int>(), others);
        group.MakeLeader(last);
        group.Do<Reminding>(static (_, context) => context.Schedule("late", TimeSpan.FromDays(1), new Reminder()));

        group.Deploy(static () => new Migrating<int>(), last);
        group.Advance(seconds: 30);

        Assert.Equal(0, group.Status.Configuration.StateMachineVersion);
        var early = new Apply(Scripts.Command<Migrating<int>>(static (_, _) => "")) { MinimumVersion = 1 };
        var refused = Assert.IsType<CommandNotSupported>(group.Ask(early));
        Assert.Contains("has found that its release can read", refused.Message, StringComparison.Ordinal);
        group.Do<Migrating<int>>(static (_, context) => context.Cancel("late"));
        group.Advance(seconds: 5);
        Assert.Equal(1, group.Status.Configuration.StateMachineVersion);
    }

    private static ScriptedGroup Start()
    {
        var group = new ScriptedGroup(3, static () => new Release<int>());
        Assert.IsType<Applied>(group.Ask(new Apply(Store(5))));
        return group;
    }

    private static RunScript Store<T>(T value) => Scripts.Command<Scripted<Table<int, Row<T>>>>((release, _) =>
    {
        release.Data[0] = new Row<T>(value);
        return $"{value}";
    });

    private static RunScript StoreInEmpty<T>(T value) => Scripts.Command<Scripted<UsedAndEmpty<T>>>((release, _) =>
    {
        release.Data.Empty[0] = new Row<T>(value);
        return $"{value}";
    });

    private sealed record Row<T>(T Value);

    private sealed class Release<T> : Scripted<Table<int, Row<T>>>;

    private sealed record Reminder : IRaftCommand<int>;

    private sealed class UsedAndEmpty<T>
    {
        public Table<int, Row<T>> Used { get; } = new();

        public Table<int, Row<T>> Empty { get; } = new();
    }

    private sealed class TwoTables<T>
    {
        public Table<int, Row<T>> Rows { get; } = new();

        public Table<int, Row<int>> Migrated { get; } = new();
    }

    private sealed class Reminding : Scripted<TwoTables<int>>
    {
        public Reminding() => Command<Reminder, int>(static _ => 0);
    }

    private sealed class Migrating<T> : Scripted<TwoTables<T>>
    {
        public Migrating() => Migrate(
            static tables => tables.Migrated,
            version: 1,
            up: static (Row<int> old) => new Row<int>(-old.Value),
            down: static row => new Row<int>(-row.Value));
    }
}
