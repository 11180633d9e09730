using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Consensus.Leader;

/// <summary>Linearizable reads by read index (dissertation 6.4), leader verification, and stale reads.</summary>
public sealed class ReadTests(ITestOutputHelper output) : GroupTest(output)
{
    [Fact]
    public async Task Linearizable_read_sees_every_acknowledged_write()
    {
        StartGroup(3);
        var leader = await Leader();
        for (var number = 0; number < 100; number++)
        {
            var write = await Apply(leader, $"c{number}");
            var read = await Ask<ReadResult>(leader, new Read(Bytes("all")));
            Assert.EndsWith($"c{number}", Text(read.Result), StringComparison.Ordinal);
            Assert.True(read.Index >= write.Index);
        }
    }

    [Fact]
    public async Task Concurrent_reads_share_heartbeat_rounds_and_append_no_entry()
    {
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "a");
        await AwaitAllApplied("a");
        var before = await StatusOf(leader);
        var writes = Servers.Select(static server => server.Journal.Writes).ToArray();

        Network.Records = static message => message is Heartbeat;
        var started = Now;
        var responses = await AskConcurrently<ReadResult>(leader, Enumerable.Repeat(new Read(Bytes("all")), 5000));
        var periodic = 2 * (((Now - started) / leader.Settings.HeartbeatInterval) + 1);
        Assert.All(responses, response => Assert.Equal("a", Text(response.Result)));
        Assert.True(Network.Delivered.Count - periodic < 2 * responses.Length / 10, $"{Network.Delivered.Count} heartbeats");
        var after = await StatusOf(leader);
        Assert.Equal((before.LastLogIndex, before.CommitIndex, before.Term), (after.LastLogIndex, after.CommitIndex, after.Term));
        Assert.Equal(writes, Servers.Select(static server => server.Journal.Writes));
    }

    [Fact]
    public async Task Reads_above_the_pending_read_limit_are_rejected()
    {
        await StartWithoutPeers(SettingsOf(1, 3) with { Admission = new() { MaxReadsWaiting = 3 } }, 3);
        await StartWithoutPeers(SettingsOf(2, 3) with { Admission = new() { MaxReadsWaiting = 3 } }, 3);
        var leader = await Leader();
        Network.Drop(static message => message is HeartbeatResponse);
        var waiting = Enumerable.Range(0, 3).Select(_ => Send(leader, "read", new Read(Bytes("all")))).ToArray();
        var refused = await Ask<object>(leader, new VerifyLeader());
        Assert.Equal(RaftOutcome.NotDone, Assert.IsAssignableFrom<RaftFailure>(refused).Outcome);
        Assert.True(refused is Overloaded or NotLeader, refused.ToString());
        Network.Heal();
        foreach (var read in waiting)
        {
            await ResponseTo(read);
        }
    }

    [Fact]
    public async Task Any_server_serves_a_stale_read()
    {
        StartGroup(3);
        await Apply(await Leader(), "a");
        await AwaitAllApplied("a");
        foreach (var server in Servers)
        {
            var response = await Ask<ReadResult>(server, new Read(Bytes("all"), ReadConsistency.Stale));
            Assert.Equal("a", Text(response.Result));
            Assert.True(response.Index > 0);
        }
    }
}
