using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Raft.Hosting;
using Raft.TestKit;

namespace Raft.Tests.Documentation;

// docs/guide/testing.md: service
public sealed class Payments(IRaftGroup bank)
{
    public async Task<string> PayAsync(string account, long amount)
    {
        try
        {
            var receipt = await bank.ApplyAsync(new Withdraw(account, amount));
            return receipt.Refusal is null ? $"paid, {receipt.Balance} left" : "refused";
        }
        catch (RaftRequestException failure)
        {
            return failure.Outcome == RaftOutcome.NotDone ? "not paid" : "perhaps paid";
        }
    }
}

// docs/guide/testing.md: end

/// <summary>The tests shown in docs/guide/testing.md.</summary>
public sealed class PaymentsExample
{
    // docs/guide/testing.md: group
    [Fact]
    public async Task A_payment_is_called_paid_only_if_the_group_has_it()
    {
        var group = new RaftTestGroup(3, () => new Bank());
        var payments = new Payments(group.Client());
        group.Apply(new Deposit("bob", 5));
        Assert.Equal("paid, 3 left", await payments.PayAsync("bob", 2));
        Assert.Equal("refused", await payments.PayAsync("bob", 9));

        var leader = group.Leader;
        foreach (var follower in group.Servers.Where(server => server != leader))
        {
            group.Kill(follower);
        }

        // The leader appends the command to its log, but no follower acknowledges it.
        Assert.Equal("perhaps paid", await payments.PayAsync("bob", 1));

        // By now the leader has noticed that it has lost its quorum, and has stepped down.
        Assert.Equal("not paid", await payments.PayAsync("bob", 1));
    }

    // docs/guide/testing.md: end
    [Fact]
    public async Task The_application_runs_on_a_temporary_server()
    {
        // docs/guide/testing.md: process
        var builder = new HostApplicationBuilder();
        builder.Services.AddRaft(raft => raft.AddGroup<Bank>("bank"));
        builder.Services.AddSingleton<Payments>();

        // The test adds this line to the application's services.
        builder.Services.AddRaft(raft => raft.UseTemporaryServer());

        using var host = builder.Build();
        await host.StartAsync();
        Assert.Equal("refused", await host.Services.GetRequiredService<Payments>().PayAsync("bob", 2));
        await host.StopAsync();

        // docs/guide/testing.md: end
    }
}
