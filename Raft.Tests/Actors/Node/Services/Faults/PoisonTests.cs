using System.Collections.Concurrent;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Services.Faults;

/// <summary>
/// Tests poison commands, on which every state machine throws, and the remedy: an operator requests that the group skip the
/// entry.
/// </summary>
public sealed class PoisonTests(ITestOutputHelper output) : GroupTest(output)
{
    private const string Poison = "poison";

    private readonly ConcurrentDictionary<ServerId, bool> _immune = new();
    private Func<RaftSettings, RaftSettings> _customizeSettings = static settings => settings;

    private protected override RaftSettings SettingsOf(int number, int size) =>
        _customizeSettings(base.SettingsOf(number, size) with
        {
            Snapshots = new SnapshotSettings { Plugin = $"test-snapshots.n{number}", TrailingEntries = 2 },
        });

    protected override IStateMachine StateMachineOf(ServerId server, ConcurrentQueue<string> applied) =>
        new TestStateMachine(applied)
        {
            BeforeApply = command =>
            {
                if (Text(command.Bytes) == Poison && !_immune.GetValueOrDefault(server))
                {
                    throw new InvalidOperationException("the test's state machine cannot take this");
                }
            },
        };

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Group_resumes_after_an_operator_skips_a_poison_entry(int size)
    {
        StartGroup(size);
        await Apply(await Leader(), "a");
        await AwaitAllApplied("a");
        var poison = await PoisonAsync();
        var leader = await LeaderWithFailedStateMachine(poison.Index);
        var expectedReason =
            $"the state machine threw at entry {poison.Index} of term {poison.Term}: the test's state machine cannot take this";
        Assert.Contains(expectedReason, (await StatusOf(leader)).NotServing, StringComparison.Ordinal);
        foreach (var request in new IRaftRequest[] { new Apply(Bytes("b")), new ApplyBarrier(), new RegisterSession() })
        {
            Assert.Contains(
                expectedReason, Assert.IsType<Unavailable>(await Ask<object>(leader, request)).Reason, StringComparison.Ordinal);
        }

        foreach (var consistency in Enum.GetValues<ReadConsistency>())
        {
            // The read fails immediately instead of waiting for its timeout.
            var refused = await Ask<object>(
                leader, new Read(Bytes("all")) { Consistency = consistency, Timeout = TimeSpan.FromHours(1) });
            Assert.Contains(expectedReason, Assert.IsType<Unavailable>(refused).Reason, StringComparison.Ordinal);
        }

        var noSnapshot = Assert.IsType<SnapshotNotTaken>(await Ask<object>(leader, new TakeSnapshot()));
        Assert.Contains(expectedReason, noSnapshot.Message, StringComparison.Ordinal);
        Assert.Contains(
            "has already applied the entries up to", await SkipRejectionReason(leader, new SkipEntry(1, 1)),
            StringComparison.Ordinal);
        Assert.Contains(
            $"has term {poison.Term}, not", await SkipRejectionReason(leader, poison with { Term = 99 }),
            StringComparison.Ordinal);
        Assert.Contains(
            "is not committed", await SkipRejectionReason(leader, poison with { Index = 99 }), StringComparison.Ordinal);
        var skipped = await SkipEventually(poison);
        Assert.Equal((poison.Index, poison.Term), (skipped.Index, skipped.Term));

        await ApplyEventually("b");
        await AwaitAllApplied("a", "b");
        Assert.All(await Task.WhenAll(Servers.Select(StatusOf)), static status => Assert.Null(status.Failure));

        // The skip is idempotent, even on a leader that knows of it only from its log.
        Assert.Equal(skipped, await Ask<object>(await Leader(), poison));
        await RestartAllAsync();
        await ApplyEventually("c");
        await AwaitAllApplied("a", "b", "c");
    }

    [Fact]
    public async Task Failure_within_a_batch_identifies_the_same_entry_after_a_restart()
    {
        StartGroup(1);
        var leader = await Leader();
        await Apply(leader, "a");
        var requests = Enumerable.Range(0, 20).Select(number => Send(leader, number == 10 ? Poison : $"c{number}")).ToArray();
        await Task.WhenAll(requests.Select(ResponseTo));
        var failed = await LeaderWithFailedStateMachine(0);
        var failure = (await StatusOf(failed)).Failure!;

        // "a" is entry 3 (after the configuration and the term's no-op), and ten commands come between it and the poison
        // command.
        Assert.Equal(14, failure.Index);
        await StopAsync(failed);
        StartServer(SettingsOf(1, 1));
        Assert.Equal(failure, (await StatusOf(await LeaderWithFailedStateMachine(14))).Failure);
    }

    [Fact]
    public async Task Leader_whose_state_machine_alone_fails_transfers_leadership_and_nothing_is_skipped()
    {
        StartGroup(3);
        var faulty = await Leader();
        foreach (var server in Servers.Where(server => server.Id != faulty.Id))
        {
            _immune[server.Id] = true;
        }

        var poison = await PoisonAsync();
        await ApplyEventually("b");
        await Eventually(async () => Assert.Equal(poison.Index, (await StatusOf(faulty)).Failure?.Index));
        var healthy = await LeaderAmong([.. Servers.Where(server => server.Id != faulty.Id)]);
        Assert.Contains(
            "has already applied the entries up to", await SkipRejectionReason(healthy, poison), StringComparison.Ordinal);

        // If the faulty server becomes the leader anyway, it transfers leadership again.
        Assert.IsType<LeadershipTransferred>(await Ask<object>(await Leader(), new TransferLeadership(faulty.Id)));
        await LeaderAmong([.. Servers.Where(server => server.Id != faulty.Id)]);
        _immune[faulty.Id] = true;
        await AwaitAllApplied(Poison, "b");
    }

    /// <summary>
    /// The other servers keep committing, including entries that are not commands, such as session keep-alives. The failed
    /// server's log must not grow to hold them all.
    /// </summary>
    [Fact]
    public async Task Server_whose_state_machine_alone_fails_gets_a_snapshot_when_its_log_is_full()
    {
        _customizeSettings = static settings => settings with
        {
            // Prevent an automatic restart during the test.
            RestartMaxBackoff = TimeSpan.FromMinutes(10),
            Snapshots = settings.Snapshots with
            {
                ThresholdBytes = 1000,
                TrailingBytes = 200,
                Interval = TimeSpan.FromMilliseconds(100),
                MaxLogBytes = 4000,
            },
        };
        StartGroup(3);
        var leader = await Leader();
        var faulty = Servers.First(server => server.Id != leader.Id);
        foreach (var server in Servers.Where(server => server.Id != faulty.Id))
        {
            _immune[server.Id] = true;
        }

        var session = Assert.IsType<SessionRegistered>(await Ask<object>(leader, new RegisterSession())).SessionId;
        Assert.IsType<Applied>(await Ask<object>(leader, new Apply(Bytes(Poison))));
        RaftStatus? stopped = null;
        await Eventually(async () =>
        {
            stopped = await StatusOf(faulty);
            Assert.NotNull(stopped.Failure);
        });
        await Eventually(async () =>
        {
            var leading = await Leader();
            for (var entry = 0; entry < 20; entry++)
            {
                Assert.IsType<SessionKeptAlive>(await Ask<object>(leading, new KeepSessionAlive(session, 1)));
            }

            Assert.InRange((await StatusOf(faulty)).LastApplied, stopped!.Failure!.Index, long.MaxValue);
        });
    }

    [Fact]
    public async Task Server_that_applied_a_skipped_entry_discards_its_state_and_snapshots()
    {
        StartGroup(3);
        await Apply(await Leader(), "a");
        await AwaitAllApplied("a");
        var poison = await PoisonAsync();
        var leader = await LeaderWithFailedStateMachine(poison.Index);
        var other = Servers.First(server => server.Id != leader.Id);
        Network.Records = message => message is HeartbeatResponse { State.StoppedAt: > 0 } && message.Header.To == leader.Id;
        await Eventually(async () => Assert.NotNull((await StatusOf(other)).Failure));

        // Let one follower apply the poison entry after all, and take a snapshot that includes it. Drop its heartbeat
        // responses, so that the leader does not learn of this.
        await Eventually(() =>
        {
            Assert.Contains(Network.Delivered, message => ((HeartbeatResponse)message).Header.From == other.Id);
            return Task.CompletedTask;
        });
        Network.Drop(message => message is HeartbeatResponse && message.Header.From == other.Id);
        _immune[other.Id] = true;
        await Eventually(() =>
        {
            Assert.Equal(["a", Poison], other.Applied.AsEnumerable());
            return Task.CompletedTask;
        });
        await Eventually(async () => Assert.IsType<SnapshotTaken>(await Ask<object>(other, new TakeSnapshot())));
        await SkipEventually(poison);
        Network.Heal();
        await ApplyEventually("b");
        await AwaitAllApplied("a", "b");
        await RestartAllAsync();
        await ApplyEventually("c");
        await AwaitAllApplied("a", "b", "c");
    }

    [Fact]
    public async Task Skip_is_rejected_while_a_member_has_not_announced_its_capabilities()
    {
        StartGroup(3);
        await Apply(await Leader(), "a");
        await AwaitAllApplied("a");
        Network.Drop(message => message is HeartbeatResponse && message.Header.From == Id(4));
        StartServer(SettingsOf(4, 3) with { InitialConfiguration = Configuration.Empty });
        await Ask<ConfigurationChanged>(await Leader(), new AddNonvoter(Id(4), "akka.test://raft@n4:1"));
        var poison = await PoisonAsync();

        await Eventually(async () => Assert.Contains(
            "server n4 has not announced its capabilities",
            await SkipRejectionReason(await LeaderWithFailedStateMachine(poison.Index), poison),
            StringComparison.Ordinal));
        Network.Heal();
        await SkipEventually(poison);
        await ApplyEventually("b");
        await AwaitAllApplied("a", "b");
    }

    [Fact]
    public async Task Skip_is_rejected_while_a_server_has_not_announced_its_capabilities()
    {
        // Rewrite the heartbeat responses from the start, so that no leader ever learns the servers' real capabilities.
        Network.Rewrites = message => message is HeartbeatResponse response
            ? response with { CapabilitiesDigest = 0, Capabilities = null, State = null }
            : message;
        StartGroup(3);
        var poison = await PoisonAsync();
        await Eventually(async () =>
        {
            var reason = await SkipRejectionReason(await LeaderWithFailedStateMachine(poison.Index), poison);
            Assert.Contains(Servers, server => reason.Contains(
                $"server {server.Id} has not announced its capabilities", StringComparison.Ordinal));
        });

        Network.Rewrites = static message => message;
        await SkipEventually(poison);
        await ApplyEventually("b");
        await AwaitAllApplied("b");
    }

    [Fact]
    public async Task Two_consecutive_poison_commands_are_skipped_one_at_a_time()
    {
        StartGroup(3);
        var leader = await Leader();
        TrackedRequest[] both = [Send(leader, Poison), Send(leader, Poison)];
        await Task.WhenAll(both.Select(ResponseTo));
        var failure = (await StatusOf(await LeaderWithFailedStateMachine(0))).Failure!;
        var first = new SkipEntry(failure.Index, failure.Term);
        await SkipEventually(first);
        await SkipEventually(first with { Index = first.Index + 1 });
        await ApplyEventually("b");
        await AwaitAllApplied("b");
    }

    private async Task<string> SkipRejectionReason(TestServer server, SkipEntry skip) =>
        Assert.IsType<SkipRefused>(await Ask<object>(server, skip)).Reason;

    /// <summary>Skips an entry, retrying until every server has reached it.</summary>
    private async Task<EntrySkipped> SkipEventually(SkipEntry skip)
    {
        EntrySkipped? skipped = null;
        await Eventually(async () =>
            skipped = Assert.IsType<EntrySkipped>(await Ask<object>(await LeaderWithFailedStateMachine(skip.Index), skip)));
        return skipped!;
    }

    /// <summary>Commits a poison command, and returns the request that skips it.</summary>
    private async Task<SkipEntry> PoisonAsync(Apply? command = null)
    {
        var failure = Assert.IsType<StateMachineFailed>(await Ask<object>(await Leader(), command ?? new Apply(Bytes(Poison))));
        SkipEntry? skip = null;
        await Eventually(async () =>
        {
            var responses = await Task.WhenAll(Servers.Select(server => Ask<object>(server, new GetStatus())));
            var found = responses.OfType<RaftStatus>().Select(static status => status.Failure)
                .First(static found => found is not null)!;
            Assert.Equal(failure.Index, found.Index);
            skip = new SkipEntry(found.Index, found.Term);
        });
        return skip!;
    }

    private async Task<TestServer> LeaderWithFailedStateMachine(long index)
    {
        TestServer? found = null;
        await Eventually(async () =>
        {
            found = null;
            foreach (var server in Servers)
            {
                if (await Ask<object>(server, new GetStatus()) is RaftStatus { Role: RaftRole.Leader, Failure: { } failure }
                    && (index == 0 || failure.Index == index))
                {
                    found = server;
                }
            }

            Assert.NotNull(found);
        });
        return found!;
    }

    private Task ApplyEventually(string command) => Eventually(async () =>
        Assert.IsType<Applied>(await Ask<object>(await Leader(), new Apply(Bytes(command)))));

    private async Task RestartAllAsync()
    {
        var servers = Servers;
        foreach (var server in servers)
        {
            await StopAsync(server);
        }

        foreach (var server in servers)
        {
            StartServer(SettingsOf(int.Parse(server.Id.Value[1..]), servers.Length));
        }
    }
}
