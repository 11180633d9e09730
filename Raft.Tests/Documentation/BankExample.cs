using Raft.TestKit;

namespace Raft.Tests.Documentation;

// docs/guide/state-machines.md: state machine
public sealed record Deposit(string Account, long Amount);

public sealed record Withdraw(string Account, long Amount);

public sealed class Bank : IStateMachine
{
    private Dictionary<string, long> _balances = [];

    public object? Apply(in Command command) => command.Value switch
    {
        Deposit deposit => _balances[deposit.Account] = BalanceOf(deposit.Account) + deposit.Amount,
        Withdraw withdraw when BalanceOf(withdraw.Account) < withdraw.Amount => "refused: no cover",
        Withdraw withdraw => _balances[withdraw.Account] = BalanceOf(withdraw.Account) - withdraw.Amount,
        _ => "refused: unknown command",
    };

    public object? Query(object query) => BalanceOf((string)query);

    public IStateMachineSnapshot TakeSnapshot() =>
        JsonSnapshot.Of(new SortedDictionary<string, long>(_balances, StringComparer.Ordinal));

    public IStateMachineRestore BeginRestore() =>
        JsonSnapshot.Restore<Dictionary<string, long>>(balances => _balances = balances);

    private long BalanceOf(string account) => _balances.GetValueOrDefault(account);
}

// docs/guide/state-machines.md: end

/// <summary>The tests shown in docs/guide/state-machines.md.</summary>
public sealed class BankExample
{
    // docs/guide/state-machines.md: check
    [Fact]
    public void The_bank_is_deterministic_and_its_snapshots_are_whole() =>
        new StateMachineCheck(() => new Bank()) { Queries = ["ann", "bob"] }.Run(AnyCommand);

    private static object AnyCommand(Random random)
    {
        var account = random.Next(2) == 0 ? "ann" : "bob";
        return random.Next(3) == 0 ? new Withdraw(account, random.Next(100)) : new Deposit(account, random.Next(100));
    }

    // docs/guide/state-machines.md: group
    [Fact]
    public void No_deposit_is_lost_with_a_leader()
    {
        var group = new RaftTestGroup(3, () => new Bank(), typeof(Deposit), typeof(Withdraw));
        group.Apply(new Deposit("bob", 5));
        var first = group.Leader;
        group.Isolate(first);
        Assert.Equal(7L, group.Apply(new Deposit("bob", 2)));
        Assert.Equal(5L, group.ReadFrom(first, "bob"));

        group.Reconnect(first);
        group.WaitForAgreement();
        Assert.Equal(7L, group.ReadFrom(first, "bob"));
    }

    // docs/guide/state-machines.md: simulation
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void The_bank_survives_a_seed(int seed) =>
        new RaftSimulation(() => new Bank()) { Types = [typeof(Deposit), typeof(Withdraw)], Queries = ["ann", "bob"] }
            .Run(seed, AnyCommand);

    // docs/guide/state-machines.md: end
}
