using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Consensus.State;

/// <summary>
/// Tests that a server that detects a safety violation excludes itself from the group, across restarts, until an operator
/// readmits it.
/// </summary>
public sealed class BrokenSafetyTests(ITestOutputHelper output) : GroupTest(output)
{
    public static TheoryData<string, string> Violations => new()
    {
        { "a committed entry is to be replaced", "tried to replace entry 3" },
        { "a committed entry has another term", "entry 3 with term" },
        { "a second leader in one term", "claims to be the leader of term" },
        { "a second leader in one term, when the first has fallen silent", "claims to be the leader of term" },
        { "a snapshot of another history", "entry 3 with term" },
    };

    protected override bool ArePeersAuthenticated => true;

    [Theory]
    [MemberData(nameof(Violations))]
    public async Task Server_that_detects_a_safety_violation_stays_excluded_until_an_operator_readmits_it(
        string violation, string reason)
    {
        StartGroup(3);
        await Apply(await Leader(), "a");
        await AwaitAllApplied("a");
        var leader = await Leader();
        var server = Servers.First(other => other != leader);
        await Eventually(async () => Assert.Equal(3, (await StatusOf(server)).CommitIndex));

        await InjectViolationAsync(server, leader, violation);
        await AssertExcluded(server, reason);
        Network.Heal();
        Assert.Equal("a", Assert.Single(server.Applied));
        await Apply(await LeaderAmong([.. Servers.Where(other => other != server)]), "b");

        // The restart loses the commit index, but the server's exclusion from the group is durable.
        await StopAsync(server);
        server = StartServer(server.Settings);
        await AssertExcluded(server, reason);
        var candidate = CreateTestProbe();
        TellNode(server, new RequestVote(await HeaderTo(server, Id(7), 99), 99, 99, LeadershipTransfer: true), candidate);
        await AssertExcluded(server, reason);
        Assert.Empty(candidate.Messages);

        await StopAsync(server);
        await Append(server, new SafetyRestored());
        StartServer(server.Settings);
        await AwaitAllApplied("a", "b");
    }

    [Fact]
    public async Task Leader_that_is_excluded_during_its_leadership_transfer_still_shuts_down()
    {
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "a");
        await AwaitAllApplied("a");
        var rival = await HeaderTo(leader, Servers.First(other => other != leader).Id, (await StatusOf(leader)).Term);
        Network.Drop(message =>
        {
            if (message is TimeoutNow)
            {
                TellNode(leader, new Heartbeat(rival, 1), TestActor);
            }

            return message is TimeoutNow;
        });

        await Ask<ShutdownComplete>(leader, new Shutdown());
    }

    [Fact]
    public async Task Server_stays_excluded_even_if_its_journal_fails_to_record_the_safety_violation()
    {
        StartGroup(3);
        await Apply(await Leader(), "a");
        await AwaitAllApplied("a");
        var leader = await Leader();
        var server = Servers.First(other => other != leader);
        await Eventually(async () => Assert.Equal(3, (await StatusOf(server)).CommitIndex));
        server.Journal.Break(JournalFault.Fail);

        await InjectViolationAsync(server, leader, "a second leader in one term");
        await Eventually(async () => Assert.IsType<Unavailable>(await Ask<object>(server, new GetStatus())));
        server.Journal.Heal();

        await AssertExcluded(server, "claims to be the leader of term");
        await StopAsync(server);
        server = StartServer(server.Settings);
        await AssertExcluded(server, "claims to be the leader of term");
    }

    [Fact]
    public async Task Server_with_entries_that_a_recovery_abandoned_follows_only_after_its_readmission()
    {
        StartGroup(3);
        await Apply(await Leader(), "a");
        await AwaitAllApplied("a");
        var server = this[2];
        Network.Isolate(server.Id);
        var term = 1L << TermLimits.ElectionBits;
        var header = await HeaderTo(server, Id(1), term);
        var recoveries = RecoveryHistory.None.Add(new ForcedRecovery(term, LastLogTerm: 1, LastLogIndex: 1));
        var heartbeat = new Heartbeat(header with { Identity = header.Identity with { Recoveries = recoveries } }, 1);

        TellNode(server, heartbeat, CreateTestProbe());

        await AssertExcluded(server, "was recovered by force");
        await StopAsync(server);
        await Append(server, new SafetyRestored());
        server = StartServer(server.Settings);
        await Eventually(async () =>
        {
            TellNode(server, heartbeat, CreateTestProbe());
            Assert.Equal(Id(1), Assert.IsType<RaftStatus>(await Ask<object>(server, new GetStatus())).LeaderId);
        });
    }

    private async Task InjectViolationAsync(TestServer server, TestServer leader, string violation)
    {
        var term = (await StatusOf(server)).Term;
        var later = await HeaderTo(server, leader.Id, term + 1);
        var other = await HeaderTo(server, Servers.Single(third => third != server && third != leader).Id, term);
        IPeerMessage message = violation switch
        {
            "a committed entry is to be replaced" => new AppendEntries(
                later, 1, 2, term, [new LogEntry(3, term + 1, EntryKind.Noop, EncodedPayload.None, default, 0)], 3),
            "a committed entry has another term" => new AppendEntries(later, 1, 3, term + 1, [], 3),
            "a snapshot of another history" => new InstallSnapshot(
                later, 1, new SnapshotDescriptor(3, term + 1, ConfigurationOf(3), 1, 10, 0), 0, new byte[5]),
            _ => new Heartbeat(other, 1),
        };
        if (violation.EndsWith("silent", StringComparison.Ordinal))
        {
            Network.Isolate(server.Id);
            await Eventually(async () => Assert.Equal(default, (await StatusOf(server)).LeaderId));
        }

        TellNode(server, message, CreateTestProbe());
    }

    private Task AssertExcluded(TestServer server, string reason) => Eventually(async () =>
    {
        var status = Assert.IsType<RaftStatus>(await Ask<object>(server, new GetStatus()));
        Assert.Contains("the group's safety is broken", status.NotServing, StringComparison.Ordinal);
        Assert.Contains(reason, status.NotServing, StringComparison.Ordinal);
        var refused = Assert.IsType<Unavailable>(await Ask<object>(server, new Apply(Bytes("x"))));
        Assert.Contains("the group's safety is broken", refused.Reason, StringComparison.Ordinal);
        Assert.IsType<Unavailable>(await Ask<object>(server, new Read(Bytes("x"), ReadConsistency.Stale)));
    });

    private async Task Append(TestServer server, params ImmutableArray<IJournalEvent> events)
    {
        var seed = Sys.ActorOf(Props.Create(() =>
            new JournalSeed(server.Settings.PersistenceId, server.Settings.Journal.Plugin)));
        await AskActor<JournalSeed.Done>(seed, events);
        Sys.Stop(seed);
    }
}
