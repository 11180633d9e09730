using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Raft.Hosting;
using Raft.TestKit;

namespace Raft.Tests.Documentation;

// docs/guide/state-machines.md: state machine
public sealed record Deposit(string Account, long Amount) : IRaftCommand<Receipt>;

public sealed record Withdraw(string Account, long Amount) : IRaftCommand<Receipt>;

public sealed record GetBalance(string Account) : IRaftQuery<long>;

public sealed record Receipt(long Balance, string? Refusal = null);

public sealed class Accounts
{
    public Table<string, long> Balances { get; } = new();
}

public sealed class Bank : TypedStateMachine<Accounts>
{
    public Bank()
    {
        Command<Deposit, Receipt>(deposit => Book(deposit.Account, deposit.Amount));
        Command<Withdraw, Receipt>(withdraw => Book(withdraw.Account, -withdraw.Amount));
        Query<GetBalance, long>(query => State.Balances.GetValueOrDefault(query.Account));
    }

    private Receipt Book(string account, long change)
    {
        var balance = State.Balances.GetValueOrDefault(account);
        var next = checked(balance + change);
        return next < 0 ? new(balance, "no cover") : new(State.Balances[account] = next);
    }
}

// docs/guide/state-machines.md: end

/// <summary>The tests shown in docs/guide/state-machines.md.</summary>
public sealed class BankExample
{
    [Fact]
    public async Task The_bank_runs_in_a_host()
    {
        var builder = new HostApplicationBuilder();
        builder.Services.AddRaft(static raft => raft.UseTemporaryServer());

        // docs/guide/state-machines.md: add
        builder.Services.AddRaft(raft => raft.AddGroup<Bank>("bank"));

        // docs/guide/state-machines.md: end
        using var host = builder.Build();
        await host.StartAsync();
        var bank = host.Services.GetRequiredService<IRaftGroup>();

        // docs/guide/state-machines.md: call
        Receipt receipt = await bank.ApplyAsync(new Deposit("ann", 5));
        long balance = await bank.ReadAsync(new GetBalance("ann"));

        // docs/guide/state-machines.md: end
        Assert.Equal(new Receipt(5), receipt);
        Assert.Equal(5, balance);
        await host.StopAsync();
    }

    [Fact]
    public void An_exception_fails_only_its_command()
    {
        var group = new RaftTestGroup(3, () => new Bank());
        group.Apply(new Deposit("ann", 5));

        var thrown = Assert.Throws<RaftRequestException>(() => group.Apply(new Deposit("ann", long.MaxValue)));

        Assert.Equal("System.OverflowException", Assert.IsType<CommandFailed>(thrown.Failure).ExceptionType);
        Assert.Equal(6, group.Apply(new Deposit("ann", 1)).Balance);
    }

    // docs/guide/testing.md: group
    [Fact]
    public void No_deposit_is_lost_with_a_leader()
    {
        var group = new RaftTestGroup(3, () => new Bank());
        group.Apply(new Deposit("bob", 5));
        var first = group.Leader;
        group.Isolate(first);
        Assert.Equal(7, group.Apply(new Deposit("bob", 2)).Balance);
        Assert.Equal(5, group.ReadFrom(first, new GetBalance("bob")));

        group.Reconnect(first);
        group.WaitForAgreement();
        Assert.Equal(7, group.ReadFrom(first, new GetBalance("bob")));
    }

    // docs/guide/testing.md: simulation
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void The_bank_survives_a_seed(int seed) =>
        new RaftSimulation(() => new Bank()) { Queries = [new GetBalance("ann")] }.Run(seed, AnyCommand);

    private static IRaftCommand AnyCommand(Random random)
    {
        var account = random.Next(2) == 0 ? "ann" : "bob";
        return random.Next(3) == 0 ? new Withdraw(account, random.Next(100)) : new Deposit(account, random.Next(100));
    }

    // docs/guide/testing.md: end
}
