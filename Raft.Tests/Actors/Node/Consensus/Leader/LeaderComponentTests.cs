using Raft.Actors.Node.Consensus.Elections;
using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Consensus.Membership;
using Raft.Actors.Node.Consensus.Proposals;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Services;
using Raft.Actors.Node.Services.Releases;
using Raft.Actors.Replication;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Log;
using Raft.Actors.Storage.Snapshots;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Node.Consensus.Leader;

/// <summary>Tests the components of a leader that has committed entry 2, the first entry of its term.</summary>
public sealed class LeaderComponentTests
{
    private readonly NodeComponentFixture _fixture = new(admission: new AdmissionSettings { MaxCommandsInFlight = 1 });
    private readonly ProposalQueue _proposals;
    private readonly LeadershipTransferTracker _transfer;
    private readonly LeaderRole _leader;
    private readonly LeaderServices _services;

    public LeaderComponentTests()
    {
        State.Role = RaftRole.Leader;
        _proposals = _fixture.Node.Proposals;
        _transfer = _fixture.Node.LeadershipTransfer;
        _leader = _fixture.Services.CreateLeader();
        _services = _fixture.Services.Leader!;
        _leader.Start([]);
        AcknowledgeHeartbeat(Server2);
        AcknowledgeHeartbeat(Server3);
        CommitAll();
    }

    private NodeState State => _fixture.State;

    private RecordingOutput Output => _fixture.Output;

    private Capabilities OwnCapabilities => _fixture.Policy.Version.Capabilities;

    private static Apply Command => new(new byte[1]) { EnqueueTimeout = TimeSpan.FromSeconds(1) };

    [Fact]
    public void Leader_replicates_before_its_own_flush_but_counts_itself_only_after_it()
    {
        _leader.TryHandle(Command);
        _leader.SendPending();
        Assert.Equal((3, false), (Output.TakeSingle<LogAdvanced>("replicator-n2").Log.LastIndex, _leader.HasPendingSends));
        AcknowledgeEntries(Server2);
        _leader.CommitIfDue();
        Assert.Equal(2, State.CommitIndex);
        _leader.OnLogDurable(3);
        _leader.CommitIfDue();
        Assert.Equal((3, true), (State.CommitIndex, _leader.HasPendingSends));
    }

    [Fact]
    public void Command_over_the_in_flight_limit_waits_until_the_previous_one_is_applied()
    {
        _leader.TryHandle(Command);
        _leader.TryHandle(Command);
        _proposals.Commit(3);
        _leader.Admission.AcceptWaiting();
        Assert.Equal(3, State.Log.LastIndex);
        _proposals.OnApplied(3);
        _leader.Admission.AcceptWaiting();
        Assert.Equal(4, State.Log.LastIndex);
    }

    [Fact]
    public void Leader_without_a_quorum_steps_down_and_reports_each_commands_outcome()
    {
        _leader.TryHandle(Command);
        _leader.TryHandle(Command);
        _fixture.Now += TimeSpan.FromMinutes(1);
        _leader.OnTick();
        Assert.Null(_leader.StepDownTerm);
        _services.OnTick();
        Assert.Equal(2, Output.Take<HeartbeatFailed>().Length);
        _leader.OnTick();
        Assert.Equal(2, _leader.StepDownTerm);

        _leader.Stop();
        _leader.FailPending();
        Assert.Equal(
            [RaftOutcome.Unknown, RaftOutcome.NotDone], Output.Take<RaftFailure>().Select(static failure => failure.Outcome));
        Assert.Equal(Output.Started.Except(["snapshots"]), Output.Stopped);
    }

    [Fact]
    public void Each_follower_keeps_one_heartbeat_actor_for_the_whole_term()
    {
        // The group is idle, and n3 stops responding.
        for (var tick = 0; tick < 100; tick++)
        {
            _fixture.Now += State.Settings.HeartbeatInterval;
            AcknowledgeHeartbeat(Server2);
            _leader.OnTick();
        }

        AcknowledgeHeartbeat(Server3);
        _leader.OnSettingsChanged();

        Assert.Null(_leader.StepDownTerm);
        Assert.Single(Output.Started, static name => name.StartsWith("heartbeat-n2-", StringComparison.Ordinal));
        Assert.Single(Output.Started, static name => name.StartsWith("heartbeat-n3-", StringComparison.Ordinal));
        Assert.Empty(Output.Stopped);
    }

    [Fact]
    public void Read_is_confirmed_only_by_a_heartbeat_round_started_after_it()
    {
        _leader.TryHandle(new VerifyLeader());
        _leader.SendPending();
        _leader.TryHandle(new Read(new byte[1]));
        AcknowledgeHeartbeat(Server2, round: 1);
        _leader.Reads.ServeConfirmed();
        Output.TakeSingle<LeaderVerified>();
        Assert.Empty(Output.Take<RunQueries>());

        _leader.SendPending();
        AcknowledgeHeartbeat(Server3, round: 2);
        _leader.Reads.ServeConfirmed();
        Output.TakeSingle<RunQueries>();
    }

    [Fact]
    public void Command_latency_statistics_cover_the_latest_hundred_commands()
    {
        for (var time = 200; time > 0; time--)
        {
            _proposals.Latencies.Add(Milliseconds(time));
        }

        Assert.Equal(new CommandTimes(Milliseconds(51), Milliseconds(100)), _proposals.Latencies.Times);
    }

    [Fact]
    public void New_voter_is_probed_then_catches_up_as_a_nonvoter_and_is_then_promoted()
    {
        var added = new ServerId("n4");
        _leader.TryHandle(new AddVoter(added, "akka.tcp://raft@n4:1"));
        Assert.False(State.Configuration.Contains(added));
        Output.SenderName = Output.Started[^1];
        _leader.DispatchToComponents(new ServerProbed(2, HasResponded: true));
        CommitAll();
        AcknowledgeHeartbeat(added);
        _leader.Changes.PromoteIfCaughtUp();
        Assert.Equal(Suffrage.Nonvoter, State.Configuration.Find(added)!.Suffrage);

        AcknowledgeEntries(added);
        _leader.Changes.PromoteIfCaughtUp();
        Assert.Empty(Output.Take<ConfigurationChanged>());
        CommitAll();
        Assert.True(Output.TakeSingle<ConfigurationChanged>("sender").Configuration.IsVoter(added));
    }

    [Fact]
    public void Removal_is_appended_once_a_majority_of_the_remaining_voters_has_responded_since_the_request()
    {
        _fixture.Now += TimeSpan.FromMilliseconds(1);
        _leader.TryHandle(new RemoveServer(Server2));
        AcknowledgeHeartbeat(Server2);
        _leader.Changes.ResumeIfQuorumChecked();
        Assert.True(State.Configuration.IsVoter(Server2));
        _leader.TryHandle(new RemoveServer(Server3));
        Assert.Matches("n2 is being removed", Output.TakeSingle<ConfigurationRefused>().Reason);

        AcknowledgeHeartbeat(Server3);
        _leader.Changes.ResumeIfQuorumChecked();

        Assert.False(State.Configuration.Contains(Server2));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Demotion_relies_on_a_voter_behind_the_compacted_log_only_if_the_leader_can_send_a_snapshot(bool isDamaged)
    {
        _leader.TryHandle(Command);
        _fixture.FlushJournal();
        _leader.OnLogDurable(3);
        AcknowledgeEntries(Server2);
        _leader.CommitIfDue();
        State.Log.CompactTo(3);
        if (isDamaged)
        {
            _fixture.Policy.Integrity.OnDamaged("a row is unreadable");
        }

        _leader.TryHandle(new DemoteVoter(Server2));
        AcknowledgeHeartbeat(Server3);
        _leader.Changes.ResumeIfQuorumChecked();

        Assert.Equal(isDamaged, State.Configuration.IsVoter(Server2));
    }

    [Fact]
    public void Removal_that_waits_for_the_remaining_voters_is_not_done_when_leadership_ends()
    {
        _leader.TryHandle(new RemoveServer(Server2));

        _leader.Stop();
        _leader.FailPending();

        Assert.Equal(RaftOutcome.NotDone, Output.TakeSingle<NotLeader>().Outcome);
    }

    [Fact]
    public void Leader_that_removes_itself_steps_down_once_the_change_is_committed()
    {
        _leader.TryHandle(new RemoveServer(Server1));
        _leader.Changes.ResumeIfQuorumChecked();
        _leader.StepDownIfRemoved();
        Assert.Null(_leader.StepDownTerm);
        CommitAll();
        _leader.StepDownIfRemoved();
        Assert.Equal(2, _leader.StepDownTerm);
        Output.TakeSingle<TimeoutNow>();
    }

    [Fact]
    public void TimeoutNow_is_sent_once_all_entries_are_committed_and_resent_on_each_tick()
    {
        _leader.TryHandle(Command);
        _leader.TryHandle(new TransferLeadership(Server2));
        _leader.TryHandle(Command);
        Output.TakeSingle<LeadershipTransferInProgress>();
        Assert.Equal(0, CountTimeoutNow());
        CommitAll();
        Assert.Equal((1, 0), (CountTimeoutNow(), CountTimeoutNow()));
        _leader.OnTick();
        Assert.Equal(1, CountTimeoutNow());
        _transfer.OnTimeout();
        Assert.Equal(RaftOutcome.Unknown, Output.TakeSingle<LeadershipTransferFailed>().Outcome);

        int CountTimeoutNow()
        {
            _leader.TransferInitiator.SendTimeoutNowIfReady();
            return Output.Take<TimeoutNow>("n2").Length;
        }
    }

    [Fact]
    public void Leadership_transfer_from_an_earlier_term_fails_when_a_new_one_starts()
    {
        _transfer.Begin(Server2, Output.Address("first"));
        State.SetTermAndVote(3, Server1);
        _transfer.Begin(Server3, Output.Address("second"));
        Output.TakeSingle<LeadershipTransferFailed>("first");
    }

    [Fact]
    public void Voter_with_a_changed_journal_identity_is_demoted()
    {
        _leader.OnHeartbeatAcknowledged(
            new HeartbeatAcknowledged(_fixture.HeaderFrom(Server3, new(9)), 2, 0, _fixture.Now, OwnCapabilities, null, null));
        _leader.OnTick();
        Assert.True(State.Configuration.Find(Server3) is { Suffrage: Suffrage.Nonvoter, AwaitsPromotion: true });
    }

    [Theory]
    [InlineData(0, 1, 6, false)]
    [InlineData(0, 1, 4, true)]
    [InlineData(0, 2, 4, false)]
    [InlineData(-1, 1, 6, true)]
    public void Forwarded_command_is_refused_if_a_later_one_may_have_overtaken_it(
        int termOffset, long incarnation, long number, bool isRefused)
    {
        var header = State.HeaderTo(State.Self) with { From = Server2 };
        Forward(new ForwardedRequest(header, Command) { Position = new(1, 5) });
        var second = header with { Term = State.Term + termOffset };
        Forward(new ForwardedRequest(second, Command) { Position = new(incarnation, number) });

        Assert.Equal(isRefused ? 0 : 1, _proposals.WaitingCount);
        if (isRefused)
        {
            Output.TakeSingle<CommandOutOfOrder>();
        }
    }

    [Fact]
    public void State_machine_version_is_raised_once_all_members_support_it()
    {
        _fixture.Policy.Version.SetSupportedVersion(1);
        AcknowledgeHeartbeat(Server2);
        _leader.OnTick();
        _leader.TryHandle(Command with { MinimumVersion = 1 });
        Assert.Matches("n3 supports 0", Output.TakeSingle<CommandNotSupported>().Message);
        AcknowledgeHeartbeat(Server3);
        _leader.OnTick();
        Assert.Equal(1, State.Configuration.StateMachineVersion);
    }

    [Fact]
    public void Long_log_is_checked_against_a_servers_supported_types_in_throttled_batches()
    {
        State.Append(Entry(3, 2, bytes: 16 * 1024 * 1024));
        State.Append(Entry(4, 2));
        var reader = new LogReader(State.Settings, ActorRefs.Nobody, _fixture.Output.Spawn);
        var types = new CommandTypeValidator(State, _fixture.Machine, _fixture.Policy.Version, _leader.Followers, reader);
        var other = OwnCapabilities.With(stateMachineVersion: 9);
        var change = new PendingChange(new DemoteVoter(Server2), ActorRefs.Nobody);
        Assert.Matches("3 of 4", types.CheckLogTypes(other, change));
        Assert.Matches("3 of 4", types.CheckLogTypes(other, change));
        _fixture.Now += State.Settings.HeartbeatInterval;
        Assert.Null(types.CheckLogTypes(other, change));
    }

    [Fact]
    public void Entry_can_be_skipped_only_if_every_voters_state_machine_has_stopped_at_it()
    {
        _leader.TryHandle(Command);
        CommitAll();
        _fixture.Machine.StopAt(NodeComponentFixture.FaultAt(3));
        AcknowledgeHeartbeat(Server2, stoppedAt: 3);
        _services.TryHandle(new SkipEntry(3, 2));
        Assert.Matches("n3", Output.TakeSingle<SkipRefused>().Reason);
        AcknowledgeHeartbeat(Server3, stoppedAt: 3);
        _services.TryHandle(new SkipEntry(3, 2));
        Assert.Equal(EntryKind.SkipEntry, State.Log[4].Kind);
    }

    [Fact]
    public void Duplicate_CompleteRestore_requests_share_one_validation_and_get_NotLeader_after_a_step_down()
    {
        _services.TryHandle(new CompleteRestore(7));
        _services.TryHandle(new CompleteRestore(7));
        Output.TakeSingle<CheckReplacement>();
        _fixture.Services.Restores.OnReplacementChecked(new ReplacementChecked(7, null, IsValidated: true), admission: null);
        Assert.Equal((2, 2), (Output.Take<NotLeader>().Length, State.Log.LastIndex));
    }

    [Fact]
    public void Snapshot_transfer_switches_to_a_newer_snapshot_only_if_it_has_made_no_progress()
    {
        _fixture.TakeSnapshotAt(3);
        _leader.SnapshotTransfers.OnSnapshotNeeded(new SnapshotNeeded(Server2, 2));
        _leader.SnapshotTransfers.OnSnapshotNeeded(new SnapshotNeeded(Server3, 2));
        _leader.DispatchToComponents(new SnapshotTransferProgress(Server3, 2, new SnapshotTransfer(3, 5, 10)));
        _fixture.TakeSnapshotAt(4);
        _leader.SnapshotTransfers.RestartIfOutdated();
        Assert.Equal([4, 3], _services.Monitor.Statuses().Select(static follower => follower.Transfer!.Index));
    }

    /// <summary>As in hashicorp/raft's TestRaft_LeadershipTransferPickServer.</summary>
    [Fact]
    public void Transfer_target_among_otherwise_equal_followers_has_the_longest_log_or_else_is_the_first()
    {
        Assert.Equal(Server2, _leader.TransferInitiator.SelectTarget());

        _leader.TryHandle(Command);
        AcknowledgeEntries(Server3);

        Assert.Equal(Server3, _leader.TransferInitiator.SelectTarget());
    }

    [Fact]
    public void Transfer_has_no_target_while_no_follower_responds()
    {
        _fixture.Now += 2 * State.Settings.LeaderLeaseTimeout;

        Assert.Equal(default, _leader.TransferInitiator.SelectTarget());
    }

    private void AcknowledgeHeartbeat(ServerId server, long round = 0, long stoppedAt = 0) =>
        _leader.OnHeartbeatAcknowledged(new HeartbeatAcknowledged(
            _fixture.HeaderFrom(server), 2, round, _fixture.Now, OwnCapabilities, null, new(2, stoppedAt)));

    private void Forward(ForwardedRequest forwarded) =>
        Assert.True(_leader.TryRefuseOvertaken(forwarded) || _leader.TryHandle(forwarded.Request));

    private void AcknowledgeEntries(ServerId server) =>
        _leader.OnFollowerProgress(new FollowerProgress(
            server, 2, ProgressState.Probe, State.Log.LastIndex, State.Log.LastIndex + 1,
            NodeComponentFixture.JournalOf(server), false));

    private void CommitAll()
    {
        _fixture.FlushJournal();
        _leader.OnLogDurable(State.Journal.DurableIndex);
        AcknowledgeEntries(Server2);
        AcknowledgeEntries(Server3);
        _leader.CommitIfDue();
        foreach (var (index, configuration) in State.Configurations.Commit(State.CommitIndex))
        {
            _leader.Changes.OnCommitted(index, configuration);
        }
    }
}
