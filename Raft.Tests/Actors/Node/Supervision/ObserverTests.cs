using Raft.Actors.Node.Supervision;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Supervision;

/// <summary>
/// Tests the notifications that observers receive (hashicorp/raft's observer.go and the observations in raft_test.go).
/// </summary>
public sealed class ObserverTests(ITestOutputHelper output) : MembershipTest(output)
{
    private protected override RaftSettings SettingsOf(int number, int size) => base.SettingsOf(number, size) with
    {
        MaxObservers = 2,
        Snapshots = new SnapshotSettings
        {
            Plugin = $"test-snapshots.n{number}",
            TrailingEntries = 0,
            Interval = TimeSpan.FromHours(1),
        },
    };

    [Fact]
    public async Task Early_observer_sees_the_election_and_a_late_observer_gets_the_current_state()
    {
        var server = StartEmpty(1);
        var (early, state) = await Observer(server, ObservationKinds.All);
        Assert.Equal((RaftRole.Recovering, 0L, true), (state.Role, state.Term, state.LeaderId.IsNone));
        await early.FishForMessageAsync<RoleChanged>(static seen => seen is { Role: RaftRole.Follower, Term: 0 });
        await Ask<ConfigurationChanged>(server, new Bootstrap(ConfigurationOf(1)));

        var configuration = await early.FishForMessageAsync<MembershipChanged>(static _ => true);
        Assert.Equal((1L, false), (configuration.Index, configuration.IsCommitted));
        var leader = await early.FishForMessageAsync<LeaderChanged>(static seen => !seen.LeaderId.IsNone);
        Assert.Equal(
            (Id(1), AddressOf(1), "test", Id(1)), (leader.LeaderId, leader.LeaderAddress!, leader.Group, leader.ServerId));
        Assert.Equal(
            new RoleChanged("test", Id(1), RaftRole.Leader, leader.Term), await early.ExpectMsgAsync<RoleChanged>());
        Assert.True((await early.ExpectMsgAsync<MembershipChanged>()).IsCommitted);

        var (_, late) = await Observer(server, ObservationKinds.All);
        Assert.Equal(
            (RaftRole.Leader, leader.Term, Id(1), 1L, true),
            (late.Role, late.Term, late.LeaderId, late.ConfigurationIndex, late.IsCommitted));
    }

    [Fact]
    public async Task Heartbeat_failure_and_resumption_are_each_reported_once()
    {
        StartGroup(3);
        var leader = await Leader();
        var disconnected = Other(leader);
        var (probe, state) = await Observer(leader, ObservationKinds.Heartbeats);
        Assert.Empty(state.Silent);
        Network.Cut(leader.Id, disconnected.Id);
        var failed = await probe.ExpectMsgAsync<HeartbeatFailed>();
        Assert.Equal(disconnected.Id, failed.Follower);
        Assert.True(failed.SilentFor > leader.Settings.HeartbeatTimeout);

        var (_, late) = await Observer(leader, ObservationKinds.None);
        Assert.Equal(disconnected.Id, Assert.Single(late.Silent));
        Network.Heal();
        Assert.Equal(disconnected.Id, (await probe.ExpectMsgAsync<HeartbeatResumed>()).Follower);
    }

    [Fact]
    public async Task Leader_logs_a_lost_follower_once()
    {
        StartGroup(3);
        var leader = await Leader();
        var disconnected = Other(leader);

        await ExpectLogLines<Akka.Event.Info>(1, $"lost contact with follower {disconnected.Id}", () =>
        {
            Network.Cut(leader.Id, disconnected.Id);
            return ElapseTime(5 * leader.Settings.HeartbeatTimeout);
        });
    }

    [Fact]
    public async Task Membership_changes_and_snapshot_progress_are_reported_on_sender_and_receiver()
    {
        await StartFirst();
        var leader = await Leader();
        await Apply(leader, "a");
        var (sender, _) = await Observer(leader, ObservationKinds.Snapshots | ObservationKinds.Membership);
        await Ask<SnapshotTaken>(leader, new TakeSnapshot());
        Assert.Equal(SnapshotActivity.Taking, (await sender.ExpectMsgAsync<SnapshotProgress>()).Activity);
        var taken = await sender.ExpectMsgAsync<SnapshotProgress>();
        Assert.Equal((SnapshotActivity.Taken, true), (taken.Activity, taken.Bytes > 0 && taken.BytesDone == taken.Bytes));

        // The log is compacted up to the snapshot, so a joining server receives the snapshot.
        var (receiver, _) = await Observer(StartEmpty(2), ObservationKinds.Snapshots);
        await Change(new AddNonvoter(Id(2), AddressOf(2)));
        var members = (await sender.ExpectMsgAsync<MembershipChanged>()).Configuration.Servers
            .Select(static member => member.Suffrage == Suffrage.Voter ? $"{member.Id}" : $"{member.Id} (nonvoter)");
        Assert.Equal("n1, n2 (nonvoter)", string.Join(", ", members));
        var receiving = await receiver.ExpectMsgAsync<SnapshotProgress>();
        Assert.Equal((SnapshotActivity.Receiving, Id(1), taken.Index), (receiving.Activity, receiving.Peer, receiving.Index));
        Assert.Equal(SnapshotActivity.Installed, (await receiver.ExpectMsgAsync<SnapshotProgress>()).Activity);
        var sent = await sender.FishForMessageAsync<SnapshotProgress>(static seen => seen.Activity == SnapshotActivity.Sent);
        Assert.Equal((Id(2), taken.Index), (sent.Peer, sent.Index));
    }

    [Fact]
    public async Task Observers_stay_registered_across_a_node_restart()
    {
        StartGroup(1);
        var server = await Leader();
        var (probe, _) = await Observer(server, ObservationKinds.Roles | ObservationKinds.Leaders);
        server.Journal.Break(JournalFault.Fail);
        Assert.IsType<StorageFailed>(await Ask<object>(server, new Apply(Bytes("a"))));
        Assert.True((await probe.ExpectMsgAsync<LeaderChanged>()).LeaderId.IsNone);
        Assert.Equal(RaftRole.Recovering, (await probe.ExpectMsgAsync<RoleChanged>()).Role);
        server.Journal.Heal();
        await probe.FishForMessageAsync<RoleChanged>(static seen => seen.Role == RaftRole.Leader);
    }

    [Fact]
    public async Task Observer_count_is_limited_and_stopped_observers_free_their_slots()
    {
        StartGroup(1);
        var server = await Leader();
        var (first, _) = await Observer(server, ObservationKinds.All);
        var second = Sys.ActorOf(Props.Empty);
        server.Supervisor.Tell(new Observe(second));
        var third = CreateTestProbe();
        server.Supervisor.Tell(new Observe(third));
        Assert.Contains(
            "observers is reached", (await third.ExpectMsgAsync<ObservationRefused>()).Reason, StringComparison.Ordinal);

        // An observer that registers again is not counted twice, and receives the current state again.
        server.Supervisor.Tell(new Observe(first, ObservationKinds.None));
        await first.ExpectMsgAsync<ObservedState>();
        server.Supervisor.Tell(new StopObserving(first));
        server.Supervisor.Tell(new Observe(third));
        await third.ExpectMsgAsync<ObservedState>();

        var fourth = CreateTestProbe();
        Sys.Stop(second);
        await Eventually(async () =>
        {
            server.Supervisor.Tell(new Observe(fourth));
            await fourth.ExpectMsgAsync<ObservedState>();
        });
        await Ask<object>(server, new Shutdown());
        await fourth.FishForMessageAsync<RoleChanged>(static seen => seen.Role == RaftRole.Recovering);
        Assert.Empty(first.Messages);
    }

    [Fact]
    public void Observer_in_another_process_is_rejected()
    {
        using var remote = ActorSystem.Create(
            "elsewhere",
            "akka.actor.provider = remote\nakka.remote.dot-netty.tcp { hostname = \"127.0.0.1\", port = 0 "
                + "}\nakka.stdout-loglevel = OFF\nakka.loglevel = OFF");
        var remoteObserver = ((ExtendedActorSystem)remote).Provider.ResolveActorRef("akka.tcp://other@127.0.0.1:1/user/observer");
        var list = new ObserverList("test", Id(1), 2);
        Assert.Contains("another process", list.Add(new Observe(remoteObserver)), StringComparison.Ordinal);
        Assert.Equal(0, list.Count);
    }

    private async Task<(Probe Probe, ObservedState State)> Observer(TestServer server, ObservationKinds kinds)
    {
        var probe = CreateTestProbe();
        server.Supervisor.Tell(new Observe(probe, kinds));
        return (probe, await probe.ExpectMsgAsync<ObservedState>());
    }
}
