using Raft.Actors.Client;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Client;

/// <summary>Tests a client against a real group, including leader changes.</summary>
public sealed class ClientGroupTests(ITestOutputHelper output) : GroupTest(output, TestTime.Real)
{
    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Every_command_is_applied_once_while_leaders_are_killed()
    {
        StartGroup(3);
        var client = StartClient();
        var commands = Enumerable.Range(0, 300).Select(static number => $"c{number}").ToArray();
        var applied = Task.WhenAll(commands.Chunk(10).Select(async (chunk, index) =>
        {
            foreach (var command in chunk)
            {
                await client.ApplyAsync(Bytes(command), TimeSpan.FromSeconds(60));
            }
        }));
        for (var round = 0; round < 2; round++)
        {
            var leader = await Leader();
            await StopAsync(leader);
            await Leader();
            StartServer(leader.Settings);
        }

        await applied.WaitAsync(TimeSpan.FromSeconds(60));
        var order = await AwaitConvergence();
        Assert.Equal(commands.Order(), order.Where(static command => command[0] == 'c').Order());
    }

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Pipelined_commands_are_applied_in_order_through_leadership_transfers(bool usesTell)
    {
        StartGroup(3);
        var client = StartClient();
        var timeout = TimeSpan.FromSeconds(60);
        var sender = CreateTestProbe();
        var commands = Enumerable.Range(0, 900).Select(static number => $"c{number}").ToArray();
        var calls = new List<Task>();
        await client.ApplyAsync(Bytes("first"), timeout);
        foreach (var burst in commands.Chunk(300))
        {
            (await Leader()).Supervisor.Tell(new TransferLeadership(), ActorRefs.Nobody);

            // The leader refuses this command, which must not affect those behind it.
            var tooLarge = client.ApplyAsync(new byte[100_000], timeout);
            calls.Add(Assert.ThrowsAsync<RaftRequestException>(() => tooLarge));
            foreach (var command in burst)
            {
                if (usesTell)
                {
                    client.Actor.Tell(new ClientRequest(new Apply(Bytes(command)), timeout), sender);
                }
                else
                {
                    calls.Add(client.ApplyAsync(Bytes(command), timeout));
                }
            }

            await Task.WhenAll(calls);
            for (var count = 0; usesTell && count < burst.Length; count++)
            {
                await sender.ExpectMsgAsync<Applied>();
            }
        }

        Assert.Equal(commands, (await AwaitConvergence()).Where(static command => command[0] == 'c'));
    }

    [Fact]
    public async Task Pipelined_commands_are_applied_in_order_by_an_overloaded_leader()
    {
        for (var number = 1; number <= 3; number++)
        {
            var settings = SettingsOf(number, 3);
            StartServer(settings with { Admission = settings.Admission with { MaxCommandsInFlight = 16 } });
        }

        var client = StartClient();
        var commands = Enumerable.Range(0, 900).Select(static number => $"c{number}").ToArray();
        var applied = await Task.WhenAll(commands.Select(command => client.ApplyAsync(Bytes(command), TimeSpan.FromSeconds(60))));

        Assert.Equal(commands, (await AwaitConvergence()).Where(static command => command[0] == 'c'));

        // A command that is refused for its order costs a log entry, so the client must slow down.
        Assert.InRange(applied[^1].Index, commands.Length, 2 * commands.Length);
    }

    [Fact]
    public async Task Client_reads_gets_the_leader_and_throws_for_a_rejected_command()
    {
        StartGroup(3);
        var client = StartClient();
        await client.ApplyAsync(Bytes("a"), TimeSpan.FromSeconds(20));
        Assert.Equal("a", Text((await client.ReadAsync(new ReadOnlyMemory<byte>(Bytes("all")))).Result));
        Assert.True((await client.RequestAsync<LeaderInfo>(new GetLeader())).Term > 0);
        var refused = await Assert.ThrowsAsync<RaftRequestException>(() => client.ApplyAsync(new byte[200_000]));
        Assert.Equal(RaftOutcome.NotDone, refused.Outcome);
        Assert.IsType<TooLarge>(refused.Failure);
    }

    [Fact]
    public async Task Client_restores_a_multi_chunk_snapshot()
    {
        StartGroup(3);
        await Leader();
        var lines = Enumerable.Range(0, 3000).Select(static i => $"one of many lines that are cut into pieces: {i}").ToArray();

        var restored = await StartClient().RestoreSnapshotAsync(lines.Select(static line => (ReadOnlyMemory<byte>)Bytes(line)));

        Assert.InRange(restored.Size, 2 * 64 * 1024, 4 * 64 * 1024);
        await Eventually(async () =>
        {
            foreach (var server in Servers)
            {
                var state = await Ask<ReadResult>(server, new Read(Bytes(""), ReadConsistency.Stale));
                Assert.Equal(lines, Text(state.Result).Split(','));
            }
        });
    }

    private RaftClient StartClient()
    {
        var settings = new RaftClientSettings
        {
            Group = "test",
            Contacts = [.. ConfigurationOf(3).Servers.Select(static server => server.Address)],
            AttemptTimeout = TimeSpan.FromMilliseconds(700),
        };
        return new RaftClient(Sys.ActorOf(RaftClientActor.Props(
            settings,
            address => Servers.FirstOrDefault(
                server => address.Contains(server.Id.Value, StringComparison.Ordinal))?.Supervisor ?? Sys.DeadLetters,
            7)));
    }
}
