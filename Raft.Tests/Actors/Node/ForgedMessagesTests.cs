using Akka.Event;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node;

/// <summary>
/// Tests messages forged in a member's name, over a network that does not authenticate senders. The attacker knows the
/// group's identity, journal ids and term, but not the names of the actors that receive responses.
/// </summary>
public sealed class ForgedMessagesTests(ITestOutputHelper output) : ScenarioTest(output)
{
    private const string TheLeader = "the leader";
    private const string Member = "another member";
    private const string NonMember = "a non-member";

    private static readonly long[] Numbers = [0, 1, 2, 3, 4, 1000, long.MaxValue - 1, long.MaxValue];

    public static TheoryData<RaftRole, string> RolesAndSenders
    {
        get
        {
            var cases = new TheoryData<RaftRole, string>();
            foreach (var role in new[] { RaftRole.Leader, RaftRole.Follower, RaftRole.PreCandidate })
            {
                foreach (var name in new[] { TheLeader, Member, NonMember })
                {
                    if (role != RaftRole.Leader || name != TheLeader)
                    {
                        cases.Add(role, name);
                    }
                }
            }

            return cases;
        }
    }

    /// <summary>
    /// Whatever a forged message contains, the group keeps working, no server stops or restarts, and committed entries are
    /// unchanged.
    /// </summary>
    [Theory]
    [MemberData(nameof(RolesAndSenders))]
    public async Task Forged_messages_in_the_current_term_neither_crash_a_server_nor_depose_the_leader(RaftRole role, string name)
    {
        StartGroup(3);
        await Apply(await Leader(), "a");
        await AwaitAllApplied("a");
        var leader = await Leader();
        var receiver = role == RaftRole.Leader ? leader : Servers.First(server => server != leader);
        var member = Servers.First(server => server != leader && server != receiver);
        if (role == RaftRole.PreCandidate)
        {
            Network.Isolate(receiver.Id);
            await Eventually(async () => Assert.Equal(RaftRole.PreCandidate, (await StatusOf(receiver)).Role));
        }

        var before = await StatusOf(receiver);
        var from = name == TheLeader ? leader.Id : name == Member ? member.Id : Id(7);
        var header = await HeaderTo(receiver, from, before.Term);
        var forger = CreateTestProbe();
        await WithoutRestarts(async () =>
        {
            foreach (var message in ForgedMessages(header, before, isFromLeader: name == TheLeader))
            {
                TellNode(receiver, message, forger);
                receiver.Supervisor.Tell(message, forger);
            }

            var after = await StatusOf(receiver);
            Assert.Equal(
                (before.Term, before.CommitIndex, before.LastLogIndex), (after.Term, after.CommitIndex, after.LastLogIndex));
            if (role == RaftRole.Leader || name != TheLeader)
            {
                Assert.Equal(before.LeaderId, after.LeaderId);
            }

            Network.Heal();
            await Eventually(async () => Assert.Null((await StatusOf(receiver)).NotServing));
            await Apply(await Leader(), "b");
            await AwaitAllApplied("a", "b");
        });
    }

    /// <summary>
    /// Regression test: before the actors that receive responses had secret names, a forged pre-vote made the server a
    /// candidate, and a forged vote made it the second leader of a term.
    /// </summary>
    [Fact]
    public async Task Forged_votes_do_not_elect_a_leader()
    {
        await SeedJournal(1, 1, default, [LogBuilder.ConfigurationEntry(1, 1, ConfigurationOf(3))]);
        var isolated = StartServer(SettingsOf(1, 3));
        var peer = ProbeAs(2);
        await Next<RequestPreVote>(peer);
        await ExpectLogLines<Warning>(2, "it is an unsolicited response", async () =>
        {
            for (var round = 0; round < 50; round++)
            {
                foreach (var from in new[] { Id(2), Id(3) })
                {
                    for (var term = 1; term < 4; term++)
                    {
                        var header = Header(NumberOf(from), 1, term);
                        TellNode(isolated, new PreVoteResponse(header, term, Granted: true), TestActor);
                        isolated.Supervisor.Tell(new VoteResponse(header, Granted: true), TestActor);
                    }
                }

                Assert.Equal((RaftRole.PreCandidate, 1), ((await StatusOf(isolated)).Role, (await StatusOf(isolated)).Term));
            }
        });

        // Responses to the server's own requests are accepted.
        await Elect(peer);
        Assert.Equal(RaftRole.Leader, (await StatusOf(isolated)).Role);
    }

    [Fact]
    public async Task Forged_bootstrap_votes_do_not_bootstrap_a_group()
    {
        var coordinator = StartServer(SettingsOf(1, 3));
        var peer = ProbeAs(2);
        var request = await Next<RequestBootstrapVote>(peer);
        foreach (var from in new[] { 2, 3 })
        {
            TellNode(coordinator, new BootstrapVoteResponse(Header(from, 1, 1), Refusal: null), TestActor);
        }

        Assert.Equal(0, (await StatusOf(coordinator)).LastLogIndex);

        // Bootstrap votes sent to the actor that receives responses do count: one is not enough, but two are.
        peer.Reply(new BootstrapVoteResponse(Header(2, 1, 1), Refusal: null));
        Assert.Equal(0, (await StatusOf(coordinator)).LastLogIndex);
        peer.Reply(new BootstrapVoteResponse(Header(3, 1, 1), Refusal: null));
        await Eventually(async () => Assert.Equal(1, (await StatusOf(coordinator)).LastLogIndex));
        Assert.Equal(3, request.Configuration.Servers.Length);
    }

    /// <summary>
    /// Even an attacker that has learned the name of an actor that receives responses cannot acknowledge entries that were
    /// not sent, or depose the leader with an unsolicited response.
    /// </summary>
    [Fact]
    public async Task Responses_to_unsent_requests_neither_crash_nor_depose_the_leader_and_commit_nothing()
    {
        await SeedJournal(1, 1, default, [LogBuilder.ConfigurationEntry(1, 1, ConfigurationOf(3))]);
        var leader = StartServer(SettingsOf(1, 3) with { LeaderLeaseTimeout = WaitTimeout });
        var follower = ProbeAs(2);
        var append = await Elect(follower);
        var replicator = follower.LastSender;
        await Next<Heartbeat>(follower);
        var heartbeatActor = follower.LastSender;
        var term = append.Header.Term;
        var header = append.Header with { From = Id(2), To = Id(1) };
        var later = header with { Term = term + 5 };
        await WithoutRestarts(async () =>
        {
            foreach (var number in Numbers.Where(number => number > 4))
            {
                replicator.Tell(new AppendEntriesResponse(header, append.Sequence, true, number, 0, 0), follower);
                replicator.Tell(new AppendEntriesResponse(header, number, true, 1, 0, 0), follower);
                replicator.Tell(new AppendEntriesResponse(later, number, true, 1, 0, 0), follower);
                replicator.Tell(new AppendEntriesResponse(later, number, false, 0, number, number), follower);
                heartbeatActor.Tell(new HeartbeatResponse(later, number), follower);
                heartbeatActor.Tell(new HeartbeatResponse(header, number), follower);
                foreach (var other in Numbers)
                {
                    replicator.Tell(new AppendEntriesResponse(header, append.Sequence, false, 0, number, other), follower);
                }
            }

            var status = await StatusOf(leader);
            Assert.Equal((RaftRole.Leader, term, 0), (status.Role, status.Term, status.CommitIndex));

            // A genuine response still counts, and replication continues.
            var probe = await Next<AppendEntries>(follower, static request => request.PrevLogIndex + request.Entries.Length >= 2);
            Accept(follower, probe);
            await Eventually(async () => Assert.Equal(2, (await StatusOf(leader)).CommitIndex));
        });
    }

    /// <summary>The entries appear to come from the leader, but no correct leader could have sent them.</summary>
    [Fact]
    public async Task Invalid_AppendEntries_is_rejected_and_changes_nothing()
    {
        var server = await StartWithoutPeers(
            SettingsOf(1, 3) with { HeartbeatTimeout = WaitTimeout, ElectionTimeout = WaitTimeout }, 3);
        var header = Header(2, 1, 5);
        TellNode(server, new Heartbeat(header, 1), TestActor);
        await Eventually(async () => Assert.Equal(Id(2), (await StatusOf(server)).LeaderId));
        var before = await StatusOf(server);
        await WithoutRestarts(async () =>
        {
            await ExpectLogLines<Warning>(1, "rejected AppendEntries", () =>
            {
                foreach (var message in InvalidAppends(header))
                {
                    TellNode(server, message, TestActor);
                }

                return Task.CompletedTask;
            });
            Assert.Equal((before.LastLogIndex, before.Term, before.LeaderId), await LogPositionOf(server));
        });
    }

    /// <summary>Runs an action, and asserts that no node restarted during it.</summary>
    private async Task WithoutRestarts(Func<Task> action)
    {
        var warnings = CreateTestProbe();
        Sys.EventStream.Subscribe(warnings, typeof(Warning));
        await action();
        Sys.EventStream.Unsubscribe(warnings);
        Assert.DoesNotContain(warnings.Messages, static line => $"{line}".Contains("will restart in", StringComparison.Ordinal));
    }

    private async Task<(long LastLogIndex, long Term, ServerId LeaderId)> LogPositionOf(TestServer server)
    {
        var status = await StatusOf(server);
        return (status.LastLogIndex, status.Term, status.LeaderId);
    }

    private static IEnumerable<IPeerMessage> InvalidAppends(PeerHeader header)
    {
        LogEntry Of(long index, long term, EntryKind kind = EntryKind.Noop) =>
            new(index, term, kind, new EncodedPayload(PayloadFormat.Bytes, new byte[] { 77, 1 }), default, 0);
        yield return new AppendEntries(header, 1, 1, 1, [Of(3, 5)], 1);
        yield return new AppendEntries(header, 1, 1, 1, [Of(2, 6)], 1);
        yield return new AppendEntries(header, 1, 1, 1, [Of(2, 0)], 1);
        yield return new AppendEntries(header, 1, 1, 1, [Of(2, 5), Of(3, 4)], 1);
        yield return new AppendEntries(header, 1, 1, 1, [Of(2, 5, EntryKind.Configuration)], 1);
        yield return new AppendEntries(header, 1, 1, 1, [Of(2, 5, EntryKind.SkipEntry)], 1);
        yield return new AppendEntries(header, 1, 1, 6, [], 1);
        yield return new AppendEntries(header, 1, long.MaxValue, 1, [], 1);
    }

    private static IEnumerable<IPeerMessage> ForgedMessages(PeerHeader header, RaftStatus status, bool isFromLeader)
    {
        var configuration = ConfigurationOf(3);
        var entry = new LogEntry(status.CommitIndex, header.Term + 1, EntryKind.Noop, EncodedPayload.None, default, 0);
        yield return new RequestPreVote(header, status.LastLogIndex - 1, 1);
        yield return new RequestVote(header, 100, header.Term, LeadershipTransfer: true);
        yield return new AppendEntries(header, 1, status.CommitIndex, header.Term - 1, [], status.CommitIndex);
        yield return new AppendEntries(header, 1, status.CommitIndex - 1, header.Term, [entry], status.CommitIndex);
        yield return new RequestBootstrapVote(header, configuration);
        yield return new RequestBootstrap(header, configuration);
        yield return new BootstrapEntryWritten(header, configuration);
        yield return new ForwardedRequest(header, new VerifyLeader());
        if (!isFromLeader)
        {
            yield return new Heartbeat(header, 1);
            yield return new TimeoutNow(header);
        }

        foreach (var invalid in InvalidAppends(header))
        {
            yield return invalid;
        }

        foreach (var number in Numbers)
        {
            yield return new PreVoteResponse(header, number, true);
            yield return new PreVoteResponse(header with { Term = header.Term + 1 }, number, false);
            yield return new VoteResponse(header, true);
            yield return new VoteResponse(header with { Term = header.Term + 1 }, true);
            yield return new AppendEntriesResponse(header, number, true, number, 0, 0);
            yield return new AppendEntriesResponse(
                header with { Term = header.Term + 1 }, number, false, number, number, number, NeedsSnapshot: true);
            yield return new HeartbeatResponse(header with { Term = header.Term + 1 }, number);
            yield return new InstallSnapshotResponse(header, number, InstallStatus.Installed, number);
            yield return new ReadIndexResponse(header, number, number);
            yield return new RequestReadIndex(header, number);
            yield return new BootstrapVoteResponse(header, null);
            yield return new AppendEntries(header, number, number, header.Term + 1, [], number);
            yield return new InstallSnapshot(
                header, 1, new SnapshotDescriptor(number, header.Term + 1, configuration, number, number, 0), number,
                new byte[5]);
            if (isFromLeader)
            {
                yield return new InstallSnapshot(
                    header, 1,
                    new SnapshotDescriptor(Math.Min(number, status.CommitIndex), header.Term - 1, configuration, 1, number, 0),
                    0, new byte[5]);
            }
        }
    }
}
