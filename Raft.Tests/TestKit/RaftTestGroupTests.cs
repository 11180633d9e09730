using Raft.TestKit;

namespace Raft.Tests.TestKit;

/// <summary>Tests that <see cref="RaftTestGroup"/> behaves like a real group, in virtual time.</summary>
public sealed class RaftTestGroupTests
{
    [Fact]
    public void Commands_and_reads_survive_the_loss_of_leaders()
    {
        var group = NewGroup();
        Assert.Equal(5L, group.Apply(new Deposit("bob", 5)));
        var first = group.Leader;
        group.Isolate(first);

        Assert.Equal(7L, group.Apply(new Deposit("bob", 2)));

        Assert.NotEqual(first, group.Leader);
        Assert.Equal(7L, group.Read("bob"));
        Assert.Equal(5L, group.ReadFrom(first, "bob"));
        group.Reconnect(first);
        group.WaitForAgreement();
        Assert.All(group.Servers, server => Assert.Equal(7L, group.ReadFrom(server, "bob")));
    }

    [Fact]
    public void Lagging_server_installs_a_snapshot_and_a_restarted_server_loads_its_own()
    {
        var restores = 0;
        var group = new RaftTestGroup(3, () => new RestoredLedger(() => restores++), typeof(Deposit));
        group.Apply(new Deposit("bob", 5));
        var offline = group.Servers.First(server => server != group.Leader);
        group.Kill(offline);
        group.Apply(new Deposit("bob", 1));
        group.TakeSnapshot(group.Leader);

        // The start of the first epoch was reported too.
        restores = 0;
        group.Start(offline);
        group.WaitForAgreement();
        Assert.Equal(1, restores);

        group.Restart(group.Leader);
        group.WaitForAgreement();

        Assert.Equal(2, restores);
        Assert.All(group.Servers, server => Assert.Equal(6L, group.ReadFrom(server, "bob")));
    }

    /// <summary>
    /// Log time pauses during an election, so a time to live that is based on it may expire late, but never early.
    /// </summary>
    [Fact]
    public void Log_time_goes_on_through_a_change_of_leader_but_not_through_a_long_outage()
    {
        var group = new RaftTestGroup(3, () => new LogTimeMachine());
        var first = (long)group.Apply("tell")!;
        group.Advance(TimeSpan.FromSeconds(10));
        var second = (long)group.Apply("tell")!;
        Assert.InRange(second - first, 10_000, 10_100);

        group.Kill(group.Leader);
        group.Advance(TimeSpan.FromSeconds(10));

        var third = (long)group.Apply("tell")!;
        Assert.InRange(third - second, 9_900, 10_100);

        var leader = group.Leader;
        group.Kill(leader);
        group.Advance(TimeSpan.FromMinutes(1));
        group.Restart(leader);

        Assert.InRange((long)group.Apply("tell")! - third, 0, 10_000);
    }

    [Fact]
    public void Timeout_without_a_majority_reports_the_state_of_each_server()
    {
        var group = NewGroup();
        group.Kill("n1");
        group.Kill("n2");

        var error = Assert.Throws<TimeoutException>(() => group.Apply(new Deposit("bob", 5)));

        Assert.Contains("n1 is down; n2 is down; n3 is ", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Single_server_group_works_in_an_async_test()
    {
        var group = new RaftTestGroup(1, () => new Ledger(), typeof(Deposit));
        for (var sum = 1L; sum <= 5; sum++)
        {
            Assert.Equal(sum, group.Apply(new Deposit("bob", 1)));
            await Task.Yield();
        }

        var error = Assert.Throws<RaftRequestException>(() => group.Apply(new Transfer("bob", "eve", 1)));
        Assert.Contains("raft.types", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Client_can_be_called_from_several_threads()
    {
        var bank = new RaftTestGroup(3, static () => new Documentation.Bank()).Client();

        var deposit = new Documentation.Deposit("bob", 1);
        await Task.WhenAll(Enumerable.Range(0, 32).Select(_ => Task.Run(() => bank.ApplyAsync(deposit))));

        Assert.Equal(32, await bank.ReadAsync(new Documentation.GetBalance("bob")));
    }

    private static RaftTestGroup NewGroup() => new(3, () => new Ledger(), typeof(Deposit), typeof(Transfer));

    private sealed class RestoredLedger(Action restored) : Ledger, IRestoreObserver
    {
        public void OnRestored(long index) => restored();
    }

    private sealed class LogTimeMachine : Ledger
    {
        public override object? Apply(in Command command) => command.LogTime;
    }
}
