using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Consensus.Leader;

/// <summary>Tests follower reads, bounded-staleness reads, leader lease reads, and reads on isolated servers.</summary>
public sealed class ReadAnywhereTests(ITestOutputHelper output) : GroupTest(output)
{
    private bool _hasLease;

    private protected override RaftSettings SettingsOf(int number, int size) => base.SettingsOf(number, size) with
    {
        Reads = new ReadSettings
        {
            Timeout = TimeSpan.FromSeconds(2),
            Lease = _hasLease,
            MaxClockDrift = TimeSpan.FromMilliseconds(50),
        },
    };

    [Fact]
    public async Task Follower_read_sees_every_acknowledged_write()
    {
        StartGroup(3);
        var leader = await Leader();
        foreach (var number in Enumerable.Range(0, 50))
        {
            var write = await Apply(leader, $"c{number}");
            foreach (var follower in Servers.Where(server => server != leader))
            {
                var read = await Ask<ReadResult>(follower, new Read(Bytes("all"), ReadConsistency.Follower));
                Assert.EndsWith($"c{number}", Text(read.Result), StringComparison.Ordinal);
                Assert.True(read.Index >= write.Index);
            }
        }

        // The leader handles a follower read like any linearizable read.
        Assert.EndsWith(
            "c49",
            Text((await Ask<ReadResult>(leader, new Read(Bytes("all"), ReadConsistency.Follower))).Result),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Concurrent_follower_reads_share_read_index_requests()
    {
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "a");
        await AwaitAllApplied("a");
        var follower = Servers.First(server => server != leader);
        Network.Records = static message => message is RequestReadIndex;
        var responses = await AskConcurrently<ReadResult>(
            follower, Enumerable.Repeat(new Read(Bytes("all"), ReadConsistency.Follower), 5000));
        Assert.All(responses, response => Assert.Equal("a", Text(response.Result)));
        Assert.InRange(Network.Delivered.Count, 1, 2500);
    }

    [Fact]
    public async Task Follower_read_waits_until_the_follower_has_applied_the_read_index()
    {
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "a");
        await AwaitAllApplied("a");
        var follower = Servers.First(server => server != leader);
        Network.Drop(message => message is AppendEntries append && append.Header.To == follower.Id);
        await Apply(leader, "b");
        var read = Send(follower, "read", new Read(Bytes("all"), ReadConsistency.Follower));
        var timedOut = Assert.IsType<ReadTimedOut>(await ResponseTo(read));
        Assert.True(timedOut.Waited >= follower.Settings.Reads.Timeout);
        Assert.Equal("a", Text((await Ask<ReadResult>(follower, new Read(Bytes("all"), ReadConsistency.Stale))).Result));

        read = Send(follower, "read", new Read(Bytes("all"), ReadConsistency.Follower));
        Network.Heal();
        Assert.Equal("a,b", Text(Assert.IsType<ReadResult>(await ResponseTo(read)).Result));
    }

    [Fact]
    public async Task Lost_read_index_request_is_retried()
    {
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "a");
        var follower = Servers.First(server => server != leader);
        var lost = 0;
        Network.Drop(message => message is RequestReadIndex && Interlocked.Increment(ref lost) == 1);
        Assert.Equal("a", Text((await Ask<ReadResult>(follower, new Read(Bytes("all"), ReadConsistency.Follower))).Result));
        Assert.True(lost > 1);
    }

    [Theory]
    [InlineData(ReadConsistency.Linearizable)]
    [InlineData(ReadConsistency.Lease)]
    [InlineData(ReadConsistency.Follower)]
    [InlineData(ReadConsistency.Bounded)]
    public async Task Read_on_an_isolated_server_fails_as_NotDone(ReadConsistency consistency)
    {
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "a");
        await AwaitAllApplied("a");
        foreach (var server in Servers)
        {
            Network.Isolate(server.Id);
        }

        foreach (var server in Servers)
        {
            var failure = Assert.IsAssignableFrom<RaftFailure>(
                await Ask<object>(server, new Read(Bytes("all"), consistency) { MaxStaleness = TimeSpan.Zero }));
            Assert.Equal(RaftOutcome.NotDone, failure.Outcome);
            Assert.True(failure is NotLeader or LeadershipLost or ReadTimedOut or TooStale, failure.ToString());
        }
    }

    [Fact]
    public async Task Read_times_out_on_a_leader_that_cannot_commit_an_entry_of_its_term()
    {
        StartGroup(3);
        var old = await Leader();
        Network.Isolate(old.Id);
        Network.Drop(static message => message is AppendEntries);
        TestServer? leader = null;
        await Eventually(async () =>
        {
            foreach (var server in Servers.Where(server => server != old))
            {
                leader = (await StatusOf(server)).Role == RaftRole.Leader ? server : leader;
            }

            Assert.NotNull(leader);
        });

        // Followers respond to the new leader's heartbeats, so it stays the leader, but it cannot commit an entry and so
        // never learns the commit index.
        var read = Send(leader!, "read", new Read(Bytes("all")) { Timeout = TimeSpan.FromMilliseconds(300) });
        var timedOut = Assert.IsType<ReadTimedOut>(await ResponseTo(read));
        Assert.InRange(timedOut.Waited, TimeSpan.FromMilliseconds(300), TimeSpan.FromSeconds(2));
    }

    [Fact]
    public async Task Bounded_reads_within_their_bound_need_no_further_read_index_requests()
    {
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "a");
        await AwaitAllApplied("a");
        Network.Records = static message => message is RequestReadIndex;
        foreach (var server in Servers)
        {
            for (var number = 0; number < 100; number++)
            {
                var bound = TimeSpan.FromSeconds(30);
                var response = await Ask<ReadResult>(
                    server, new Read(Bytes("all"), ReadConsistency.Bounded) { MaxStaleness = bound });
                Assert.Equal("a", Text(response.Result));
                Assert.InRange(response.Staleness!.Value, TimeSpan.Zero, bound);
            }
        }

        Assert.InRange(Network.Delivered.Count, 2, 10);
    }

    [Fact]
    public async Task Isolated_server_serves_bounded_reads_until_it_exceeds_the_staleness_bound()
    {
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "a");
        await AwaitAllApplied("a");
        var follower = Servers.First(server => server != leader);
        var bound = TimeSpan.FromSeconds(3);
        await Ask<ReadResult>(follower, new Read(Bytes("all"), ReadConsistency.Bounded) { MaxStaleness = bound });
        Network.Isolate(follower.Id);
        var last = TimeSpan.Zero;
        await Eventually(async () =>
        {
            var response = await Ask<object>(follower, new Read(Bytes("all"), ReadConsistency.Bounded) { MaxStaleness = bound });
            if (response is ReadResult { Staleness: { } staleness })
            {
                Assert.InRange(staleness, last, bound);
                last = staleness;
            }

            var refused = Assert.IsType<TooStale>(response);
            Assert.True(refused.Staleness > bound);
        });
        var bounded = new Read(Bytes("all"), ReadConsistency.Bounded) { MaxStaleness = TimeSpan.FromHours(1) };
        Assert.Equal("a", Text((await Ask<ReadResult>(follower, bounded)).Result));
    }

    [Fact]
    public async Task Lease_read_needs_no_heartbeat_round_until_the_leader_lease_expires()
    {
        _hasLease = true;
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "a");
        await AwaitAllApplied("a");
        await Ask<ReadResult>(leader, new Read(Bytes("all"), ReadConsistency.Lease));

        Network.Drop(static message => message is HeartbeatResponse);
        Assert.IsType<ReadResult>(await Ask<object>(leader, new Read(Bytes("all"), ReadConsistency.Lease)));
        Assert.IsAssignableFrom<RaftFailure>(await Ask<object>(leader, new Read(Bytes("all"))));
        Assert.IsAssignableFrom<RaftFailure>(await Ask<object>(leader, new Read(Bytes("all"), ReadConsistency.Lease)));
    }

    [Fact]
    public async Task Lease_read_requires_a_quorum_when_leader_leases_are_disabled()
    {
        StartGroup(3);
        var leader = await Leader();
        Network.Drop(static message => message is HeartbeatResponse);
        Assert.IsAssignableFrom<RaftFailure>(await Ask<object>(leader, new Read(Bytes("all"), ReadConsistency.Lease)));
    }
}
