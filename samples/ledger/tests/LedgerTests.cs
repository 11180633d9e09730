using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using Akka.Remote.Transport;
using Akka.TestKit.Xunit2;
using Microsoft.Data.Sqlite;
using Raft;
using Raft.Messages;
using Xunit;

namespace Ledger.Tests;

/// <summary>Tests three real servers, which talk over TCP through Akka.Remote's throttler.</summary>
public sealed class LedgerTests() : TestKit("akka.test.single-expect-default = 90s"), IAsyncLifetime
{
    private const string Throttler = "akka.remote.dot-netty.tcp.applied-adapters = [trttl]";

    private readonly string _directory = Directory.CreateTempSubdirectory("ledger").FullName;
    private readonly Dictionary<string, string> _addresses = Server.ChooseAddresses("akka.trttl.tcp");
    private Server[] _servers = [];

    public Task InitializeAsync()
    {
        StartServers();
        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        await StopServersAsync();
        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public async Task Money_is_spent_only_once_during_a_network_partition()
    {
        _servers[0].Teller.Tell(new Deposit("ann", 100), TestActor);
        await ExpectMsgAsync(new Accepted(100));
        var isolated = await Server.FindLeaderAsync(_servers);
        var majority = _servers.First(server => server != isolated);

        // The old leader cannot commit without a majority.
        await ThrottleAsync(isolated, Blackhole.Instance);
        isolated.Raft.Tell(new Apply(new Transfer("ann", "bob", 100)), TestActor);
        await ExpectMsgAsync<RaftFailure>();

        // The other two elect a new leader, and spend the same money.
        majority.Teller.Tell(new Transfer("ann", "cat", 100), TestActor);
        await ExpectMsgAsync(new Accepted(0));
        Assert.Equal(0, await ReadLocalBalanceAsync(isolated, "cat"));

        // Once the network is back, the old leader drops its own transfer, and applies the majority's.
        await ThrottleAsync(isolated, Unthrottled.Instance);
        await AwaitAssertAsync(async () => Assert.Equal(100, await ReadLocalBalanceAsync(isolated, "cat")), Server.Timeout);
        Assert.Equal(0, await ReadLocalBalanceAsync(isolated, "bob"));
    }

    [Fact]
    public async Task Command_is_stored_as_a_Hyperion_object_in_SQLite_and_survives_a_restart()
    {
        var deposit = new Deposit("ann", 12.5m);
        _servers[0].Teller.Tell(deposit, TestActor);
        await ExpectMsgAsync(new Accepted(12.5m));

        var majority = _servers.Where(server => ReadDeposits(server.JournalFile).Contains(deposit));
        Assert.InRange(majority.Count(), 2, 3);

        await StopServersAsync();
        StartServers();
        _servers[1].Teller.Tell(new GetBalance("ann"), TestActor);
        await ExpectMsgAsync(12.5m);
    }

    [Fact]
    public async Task Servers_talk_through_DotNetty()
    {
        // With these settings, Akka's transport publishes an event for each frame.
        await StopServersAsync();
        StartServers("akka { loglevel = DEBUG, loggers = [], remote.dot-netty.tcp.log-transport = on }");
        var leader = await Server.FindLeaderAsync(_servers);

        leader.System.EventStream.Subscribe(TestActor, typeof(Debug));

        await FishForMessageAsync<Debug>(logged => logged.LogClass.Namespace == "Akka.Remote.Transport.DotNetty");
    }

    /// <summary>Reads a server's own copy of a balance, without the leader.</summary>
    private static async Task<decimal> ReadLocalBalanceAsync(Server server, string account)
    {
        var read = await server.Raft.Ask<ReadResult>(new Read(new GetBalance(account), ReadConsistency.Stale), Server.Timeout);
        return (decimal)read.Result!;
    }

    /// <summary>Reads the deposits in Akka.Persistence.Sql's table, with nothing but SQLite and Hyperion.</summary>
    private static IEnumerable<object> ReadDeposits(string file)
    {
        using var database = new SqliteConnection($"Data Source={file};Mode=ReadOnly;Pooling=False");
        database.Open();
        using var select = new SqliteCommand("SELECT message FROM raft_journal", database);
        using var rows = select.ExecuteReader();
        while (rows.Read())
        {
            // A row wraps the command in a log entry. Hyperion's part begins five bytes before the type's name.
            var row = rows.GetFieldValue<byte[]>(0);
            var start = row.AsSpan().IndexOf("Ledger.Deposit, ledger"u8) - 5;
            if (start >= 0)
            {
                yield return new Hyperion.Serializer().Deserialize(new MemoryStream(row[start..]));
            }
        }
    }

    /// <summary>Sets what happens to the messages between one server and the others, in both directions.</summary>
    private async Task ThrottleAsync(Server server, ThrottleMode mode)
    {
        var transport = ((IRemoteActorRefProvider)((ExtendedActorSystem)server.System).Provider).Transport;
        foreach (var other in _servers.Where(other => other != server))
        {
            var throttle = new SetThrottle(Address.Parse(_addresses[other.Id]), ThrottleTransportAdapter.Direction.Both, mode);
            Assert.True(await transport.ManagementCommand(throttle));
        }
    }

    private void StartServers(string overrides = "") =>
        _servers = [.. _addresses.Keys.Select(id => new Server(id, _addresses, _directory, $"{Throttler}\n{overrides}"))];

    private Task StopServersAsync() => Task.WhenAll(_servers.Select(server => server.StopAsync()));
}
