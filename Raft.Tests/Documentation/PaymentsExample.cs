using Raft.Actors.Client;
using Raft.TestKit;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Documentation;

// docs/testing-applications.md: service
public sealed class Payments(IRaftGroup<object, object> bank)
{
    public async Task<string> PayAsync(string account, long amount)
    {
        try
        {
            return await bank.ApplyAsync(new Withdraw(account, amount)) is long rest ? $"paid, {rest} left" : "refused";
        }
        catch (RaftRequestException failure)
        {
            return failure.Outcome == Outcome.NotDone ? "not paid" : "perhaps paid";
        }
    }
}

// docs/testing-applications.md: end

/// <summary>The tests of docs/testing-applications.md.</summary>
public sealed class PaymentsExample
{
    // docs/testing-applications.md: group
    [Fact]
    public async Task A_payment_is_called_paid_only_if_the_group_has_it()
    {
        var group = new RaftTestGroup(3, () => new Bank(), typeof(Deposit), typeof(Withdraw));
        var payments = new Payments(group.Client<object, object>());
        group.Apply(new Deposit("bob", 5));
        Assert.Equal("paid, 3 left", await payments.PayAsync("bob", 2));
        Assert.Equal("refused", await payments.PayAsync("bob", 9));

        var leader = group.Leader;
        foreach (var follower in group.Servers.Where(server => server != leader))
        {
            group.Kill(follower);
        }

        // The leader has the command in its log, and nobody confirms it.
        Assert.Equal("perhaps paid", await payments.PayAsync("bob", 1));

        // By now it has noticed that it is alone, and leads no more.
        Assert.Equal("not paid", await payments.PayAsync("bob", 1));
    }

    // docs/testing-applications.md: end
    [Fact]
    public async Task The_counter_survives_a_restart()
    {
        using var temporary = new TemporaryDirectory();
        var directory = temporary.Path;

        // docs/testing-applications.md: process
        var hocon = $$""""
            raft {
              group = counter
              server-id = n1
              servers = [ { id = n1, address = "akka.tcp://raft@127.0.0.1:4053" } ]
              heartbeat-timeout = 100ms
              election-timeout = 100ms
              leader-lease-timeout = 50ms
              storage.directory = """{{directory}}"""
            }
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            """";
        foreach (var expected in new[] { "7", "14" })
        {
            await using var app = HostedCounterExample.Build(hocon, "http://127.0.0.1:0");
            await app.StartAsync();
            using var http = new HttpClient { BaseAddress = new Uri(app.Urls.First()) };
            using var added = await http.PostAsync("/add/7", null);
            Assert.Equal(expected, await added.Content.ReadAsStringAsync());
            await app.StopAsync();
        }

        // docs/testing-applications.md: end
    }
}
