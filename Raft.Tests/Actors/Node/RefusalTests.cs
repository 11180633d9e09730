using Akka.Event;
using Raft.Actors.Protocol.Payloads;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node;

/// <summary>
/// Tests that invalid peer messages, invalid commands, and requests sent to a non-leader are rejected or forwarded without
/// side effects.
/// </summary>
public sealed class RefusalTests(ITestOutputHelper output) : GroupTest(output)
{
    public static TheoryData<string> InvalidHeaderCases => [.. Headers.Keys];

    private static Dictionary<string, (PeerHeader Header, string Reason)> Headers { get; } = new()
    {
        ["another group"] = (new PeerHeader(ProtocolVersion.Current, "other", Id(2), Id(1), 99), "belongs to group 'other'"),
        ["another version"] = (new PeerHeader(200, "test", Id(2), Id(1), 99), "version 200 is not supported"),
        ["a non-member"] = (Header(9, 1, 99), "is not a member"),
        ["addressed to another server"] = (Header(2, 3, 99), "addressed to server n3"),
        ["from itself"] = (Header(1, 1, 99), "claims to come from this server"),
        ["a term above the maximum"] = (Header(2, 1, long.MaxValue), "exceeds the highest valid term"),
        ["a term too far ahead"] = (Header(2, 1, 2 * TermLimits.MaxIncrease), "is too far ahead of this server's term"),
        ["a negative term"] = (Header(2, 1, -1), "is negative"),
    };

    private protected override RaftSettings SettingsOf(int number, int size) =>
        base.SettingsOf(number, size) with { ApplyOnFollower = _onFollower };

    private ApplyOnFollower _onFollower;

    [Theory]
    [MemberData(nameof(InvalidHeaderCases))]
    public async Task Peer_message_with_an_invalid_header_is_logged_and_changes_nothing(string headerCase)
    {
        var (header, reason) = Headers[headerCase];
        var node = await StartWithoutPeers(
            SettingsOf(1, 3) with { HeartbeatTimeout = WaitTimeout, ElectionTimeout = WaitTimeout }, 3);
        await Eventually(async () => Assert.Equal(2, (await Ask<object>(node, new GetStatus()) as RaftStatus)?.DurableIndex + 1));

        // Give the node a leader. Without one, it would accept messages from an unknown server, which might have been added
        // without its knowledge.
        TellNode(node, new Heartbeat(Header(2, 1, 1), 1), CreateTestProbe());
        await Eventually(async () => Assert.Equal(Id(2), (await StatusOf(node)).LeaderId));
        var before = await StatusOf(node);
        var writes = node.Journal.Writes;
        var entry = new LogEntry(2, 99, EntryKind.Noop, EncodedPayload.None, default, 0);
        IPeerMessage[] messages =
        [
            new RequestPreVote(header, 100, 99),
            new RequestVote(header, 100, 99, LeadershipTransfer: true),
            new AppendEntries(header, 1, 1, 1, [entry], 2),
            new Heartbeat(header, 1),
            new PreVoteResponse(header, 2, true),
            new VoteResponse(header, true),
            new ForwardedRequest(header, new Apply(Bytes("x"))),
            new UnknownVersionMessage(header, "p.future"),
        ];
        var probe = CreateTestProbe();
        await ExpectLogLines<Warning>(1, reason, async () =>
        {
            // The unknown message is rejected for a different reason, so send it only in the unsupported-version case.
            foreach (var message in messages.Where(
                message => headerCase == "another version" || message is not UnknownVersionMessage))
            {
                TellNode(node, message, probe);
            }

            await StatusOf(node);
        });

        Assert.Equal(
            before with { LastLeaderContact = null, UnreachablePeers = [], UnconfirmedPeers = [] },
            (await StatusOf(node)) with
            {
                LastLeaderContact = null,
                UnreachablePeers = [],
                UnconfirmedPeers = [],
                Configuration = before.Configuration,
                Followers = before.Followers,
            });
        Assert.Equal(writes, node.Journal.Writes);

        // Only the client of the forwarded request gets a response, which reports that the request was not applied.
        Assert.Equal(RaftOutcome.NotDone, (await probe.ExpectMsgAsync<NotLeader>()).Outcome);
        Assert.Empty(probe.Messages);
    }

    [Fact]
    public async Task Follower_responds_with_NotLeader_and_the_leaders_id_and_address()
    {
        StartGroup(3);
        var leader = await Leader();
        foreach (var follower in Servers.Where(server => server != leader))
        {
            await Eventually(async () => Assert.Equal(leader.Id, (await StatusOf(follower)).LeaderId));
            foreach (var request in new IRaftRequest[]
            {
                new Apply(Bytes("x")), new ApplyBarrier(), new VerifyLeader(), new Read(Bytes("x")),
            })
            {
                var response = Assert.IsType<NotLeader>(await Ask<object>(follower, request));
                Assert.Equal(
                    (leader.Id, $"akka.test://raft@{leader.Id}:1", RaftOutcome.NotDone),
                    (response.LeaderId, response.LeaderAddress, response.Outcome));
                Assert.Contains($"send the request to {leader.Id}", response.Message, StringComparison.Ordinal);
            }
        }
    }

    [Fact]
    public async Task Forwarding_follower_returns_the_leaders_response()
    {
        _onFollower = ApplyOnFollower.Forward;
        StartGroup(3);
        var leader = await Leader();
        var follower = Servers.First(server => server != leader);
        await Eventually(async () => Assert.Equal(leader.Id, (await StatusOf(follower)).LeaderId));
        var response = await Ask<Applied>(follower, new Apply(Bytes("a")) { Extensions = Bytes("beside") });
        Assert.Equal("applied a", Text(response.Result));
        Assert.IsType<Applied>(await Ask<object>(follower, new ApplyBarrier()));
        Assert.Equal("a", Text((await Ask<ReadResult>(follower, new Read(Bytes("all")))).Result));
        Assert.IsType<InvalidRequest>(await Ask<object>(follower, new Apply(null!)));
        await AwaitAllApplied("a");

        // Administrative requests are forwarded too. The last one makes the follower the leader.
        Assert.IsType<ConfigurationRefused>(await Ask<object>(follower, new RemoveServer(new ServerId("n9"))));
        Assert.IsType<ConfigurationChanged>(
            await Ask<object>(follower, new DemoteVoter(Servers.First(server => server != leader && server != follower).Id)));
        Assert.Equal(follower.Id, (await Ask<LeadershipTransferred>(follower, new TransferLeadership(follower.Id))).LeaderId);
    }

    [Theory]
    [InlineData(ApplyOnFollower.Forward)]
    [InlineData(ApplyOnFollower.Redirect)]
    internal async Task Unlisted_type_is_rejected_in_process_as_it_is_over_the_network(ApplyOnFollower onFollower)
    {
        _onFollower = onFollower;
        StartGroup(3);
        var leader = await Leader();
        await Eventually(async () => Assert.All(Servers, server => Assert.Equal(leader.Id, StatusOf(server).Result.LeaderId)));
        foreach (var server in Servers)
        {
            Assert.Contains(
                "not listed",
                Assert.IsType<InvalidRequest>(await Ask<object>(server, new Apply(new Uri("http://unlisted")))).Message,
                StringComparison.Ordinal);
            foreach (var consistency in Enum.GetValues<ReadConsistency>())
            {
                var response = await Ask<object>(server, new Read(new Uri("http://unlisted"), consistency));
                Assert.Contains("not listed", Assert.IsType<InvalidRequest>(response).Message, StringComparison.Ordinal);
            }
        }
    }

    /// <summary>
    /// A command that can be constructed and serialized, but not deserialized, would stop every server that reads it
    /// from the log.
    /// </summary>
    [Theory]
    [InlineData(ApplyOnFollower.Forward)]
    [InlineData(ApplyOnFollower.Redirect)]
    internal async Task Command_that_cannot_be_deserialized_is_rejected_in_process_too(ApplyOnFollower onFollower)
    {
        _onFollower = onFollower;
        var codec = new PayloadCodec([typeof(Positive)]);
        for (var number = 1; number <= 3; number++)
        {
            StartServer(SettingsOf(number, 3), codec);
        }

        var leader = await Leader();
        await Eventually(async () => Assert.All(Servers, server => Assert.Equal(leader.Id, StatusOf(server).Result.LeaderId)));
        foreach (var server in Servers)
        {
            var response = await Ask<object>(server, new Apply(new Positive(1) with { Value = 0 }));
            Assert.Contains("Positive", Assert.IsType<InvalidRequest>(response).Message, StringComparison.Ordinal);
        }

        await Apply(leader, "a");
        await AwaitAllApplied("a");
    }

    [Fact]
    public async Task Request_is_forwarded_only_once_when_two_servers_consider_each_other_the_leader()
    {
        _onFollower = ApplyOnFollower.Forward;
        await StartWithoutPeers(SettingsOf(1, 3) with { HeartbeatTimeout = WaitTimeout, ElectionTimeout = WaitTimeout }, 3);
        await StartWithoutPeers(SettingsOf(2, 3) with { HeartbeatTimeout = WaitTimeout, ElectionTimeout = WaitTimeout }, 3);

        // Each server receives a forged heartbeat from the other as the leader, in different terms.
        await Eventually(async () =>
        {
            TellNode(this[1], new Heartbeat(Header(2, 1, 5), 1), TestActor);
            TellNode(this[2], new Heartbeat(Header(1, 2, 6), 1), TestActor);
            Assert.Equal(Id(2), Assert.IsType<LeaderInfo>(await Ask<object>(this[1], new GetLeader())).LeaderId);
            Assert.Equal(Id(1), Assert.IsType<LeaderInfo>(await Ask<object>(this[2], new GetLeader())).LeaderId);
        });
        Network.Records = static message => message is ForwardedRequest;
        var request = Send(this[1], "a");
        Assert.Equal(Id(1), Assert.IsType<NotLeader>(await ResponseTo(request)).LeaderId);
        Assert.Single(Network.Delivered);
        Assert.Single(request.Responses);
    }

    [Fact]
    public async Task Forwarded_command_that_a_later_one_has_overtaken_is_refused()
    {
        for (var number = 1; number <= 3; number++)
        {
            StartServer(SettingsOf(number, 3) with { ApplyOnFollower = ApplyOnFollower.Forward });
        }

        var leader = await Leader();
        await Apply(leader, "first");
        await AwaitAllApplied("first");
        var follower = Servers.First(server => server != leader);
        Network.Records = static message => message is ForwardedRequest;
        await Apply(follower, "early");
        await Apply(follower, "late");

        // The copy stands for a command that the network has delayed.
        Assert.IsType<CommandOutOfOrder>(await AskActor<object>(leader.Supervisor, Network.Delivered[0]));
    }

    private sealed record Positive
    {
        public Positive(int value)
        {
            ArgumentOutOfRangeException.ThrowIfNegativeOrZero(value);
            Value = value;
        }

        public int Value { get; init; }
    }
}
