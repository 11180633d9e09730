using Raft.Actors.Applying;
using Raft.Actors.Membership;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Leading;
using Raft.Actors.Node.State;
using Raft.Actors.Replication;
using Raft.Actors.Settings;
using Raft.Actors.Snapshots;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Node.Parts;

/// <summary>Tests the components of a leader that has committed entry 2, the first entry of its term.</summary>
public sealed class LeadingTests
{
    private readonly Bench _bench = new();
    private readonly ProposalQueue _proposals = new(new IntakeSettings { MaxCommandsInFlight = 1 });
    private readonly HandOver _handOver;
    private readonly RestoreRequests _restores;
    private readonly LeaderRole _leader;

    public LeadingTests()
    {
        State.Role = RaftRole.Leader;
        _handOver = new HandOver(State, Outbox);
        _restores = new RestoreRequests(State, Outbox, _bench.Machine, _handOver);
        _leader = new LeaderRole(
            State, Outbox, _proposals, _handOver, _restores, _bench.Machine, _bench.Kept, _bench.Snapshots, _bench.Compaction,
            _bench.Observing, DateTimeOffset.UnixEpoch);
        _leader.Begin([]);
        Hear(Server2);
        Hear(Server3);
        CommitAll();
    }

    private NodeState State => _bench.State;

    private ListOutbox Outbox => _bench.Outbox;

    private Abilities Own => _bench.Machine.Version.Abilities;

    private static Apply Command => new(new byte[1]) { EnqueueTimeout = TimeSpan.FromSeconds(1) };

    [Fact]
    public void An_entry_is_sent_before_the_leaders_write_and_counts_there_only_after_it()
    {
        _leader.Handle(Command);
        _leader.SendNews();
        Assert.Equal((3, false), (Outbox.One<LogAdvanced>("replicator-n2").Log.LastIndex, _leader.HasNews));
        Confirm(Server2);
        _leader.CommitIfDue();
        Assert.Equal(2, State.CommitIndex);
        _leader.OnLogDurable(3);
        _leader.CommitIfDue();
        Assert.Equal((3, true), (State.CommitIndex, _leader.HasNews));
    }

    [Fact]
    public void A_command_waits_until_the_one_before_is_applied()
    {
        _leader.Handle(Command);
        _leader.Handle(Command);
        _proposals.Commit(3);
        _leader.Intake.AcceptWaiting();
        Assert.Equal(3, State.Log.LastIndex);
        _proposals.Applied(3);
        _leader.Intake.AcceptWaiting();
        Assert.Equal(4, State.Log.LastIndex);
    }

    [Fact]
    public void Without_a_quorum_it_resigns_and_tells_each_client_the_truth()
    {
        _leader.Handle(Command);
        _leader.Handle(Command);
        _bench.Now += TimeSpan.FromMinutes(1);
        _leader.Handle(NodeTick.Leadership);
        Assert.Null(_leader.ResignsInto);
        Assert.Equal(2, Outbox.Take<HeartbeatFailed>().Length);
        _leader.Handle(NodeTick.Leadership);
        Assert.Equal(2, _leader.ResignsInto);

        _leader.End();
        Assert.Equal([Outcome.Unknown, Outcome.NotDone], Outbox.Take<RaftFailure>().Select(static failure => failure.Outcome));
        Assert.Equal(Outbox.Started.Except(["snapshots"]), Outbox.Stopped);
    }

    [Fact]
    public void A_read_is_confirmed_only_by_a_round_that_began_after_it()
    {
        _leader.Handle(new VerifyLeader());
        _leader.SendNews();
        _leader.Handle(new Read(new byte[1]));
        Hear(Server2, round: 1);
        _leader.Reads.AnswerConfirmed();
        Outbox.One<LeaderVerified>();
        Assert.Empty(Outbox.Take<RunQueries>());

        _leader.SendNews();
        Hear(Server3, round: 2);
        _leader.Reads.AnswerConfirmed();
        Outbox.One<RunQueries>();
    }

    [Fact]
    public void A_query_that_could_not_travel_is_refused_here_too()
    {
        _leader.Handle(new Read(new Version()));
        Outbox.One<InvalidRequest>();
        Assert.Equal(0, _leader.Reads.Count);
    }

    [Fact]
    public void The_times_of_commands_are_those_of_the_latest_hundred()
    {
        for (var time = 200; time > 0; time--)
        {
            _proposals.Passages.Add(Milliseconds(time));
        }

        Assert.Equal(new CommandTimes(Milliseconds(51), Milliseconds(100)), _proposals.Passages.Times);
    }

    [Fact]
    public void A_new_voter_answers_first_then_catches_up_and_then_votes()
    {
        var added = new ServerId("n4");
        _leader.Handle(new AddVoter(added, "akka.tcp://raft@n4:1"));
        Assert.False(State.Configuration.Contains(added));
        Outbox.From = Outbox.Started[^1];
        _leader.Handle(new ServerProbed(2, HasAnswered: true));
        CommitAll();
        Hear(added);
        _leader.Changes.PromoteIfClose();
        Assert.Equal(Suffrage.Nonvoter, State.Configuration.Find(added)!.Suffrage);

        Confirm(added);
        _leader.Changes.PromoteIfClose();
        Assert.Empty(Outbox.Take<ConfigurationChanged>());
        CommitAll();
        Assert.True(Outbox.One<ConfigurationChanged>("sender").Configuration.IsVoter(added));
    }

    [Fact]
    public void A_leader_that_removes_itself_resigns_once_that_is_committed()
    {
        _leader.Handle(new RemoveServer(Server1));
        _leader.ResignIfRemoved();
        Assert.Null(_leader.ResignsInto);
        CommitAll();
        _leader.ResignIfRemoved();
        Assert.Equal(2, _leader.ResignsInto);
        Outbox.One<TimeoutNow>();
    }

    [Fact]
    public void A_successor_is_told_when_all_is_committed_and_again_at_each_tick()
    {
        _leader.Handle(Command);
        _leader.Handle(new TransferLeadership(Server2));
        _leader.Handle(Command);
        Outbox.One<LeadershipTransferInProgress>();
        Assert.Equal(0, TimesTold());
        CommitAll();
        Assert.Equal((1, 0), (TimesTold(), TimesTold()));
        _leader.Handle(NodeTick.Leadership);
        Assert.Equal(1, TimesTold());
        _handOver.OnTimeout();
        Assert.Equal(Outcome.Unknown, Outbox.One<LeadershipTransferFailed>().Outcome);

        int TimesTold()
        {
            _leader.Succession.TellSuccessorIfReady();
            return Outbox.Take<TimeoutNow>("n2").Length;
        }
    }

    [Fact]
    public void A_hand_over_of_an_earlier_term_is_answered_when_another_begins()
    {
        _handOver.Begin(Server2, Outbox.Address("first"));
        State.EnterTerm(3, Server1);
        _handOver.Begin(Server3, Outbox.Address("second"));
        Outbox.One<LeadershipTransferFailed>("first");
    }

    [Fact]
    public void A_voter_with_another_journal_loses_its_vote()
    {
        _leader.Handle(new HeartbeatAcknowledged(_bench.From(Server3, new(9)), 2, 0, _bench.Now, Own, null, null));
        _leader.Handle(NodeTick.Leadership);
        Assert.True(State.Configuration.Find(Server3) is { Suffrage: Suffrage.Nonvoter, RegainsVote: true });
    }

    [Fact]
    public void The_version_rises_when_the_last_member_supports_it()
    {
        _bench.Machine.LearnVersion(1);
        Hear(Server2);
        _leader.Handle(NodeTick.Leadership);
        _leader.Handle(Command with { MinimumVersion = 1 });
        Assert.Matches("n3 supports 0", Outbox.One<Unavailable>().Message);
        Hear(Server3);
        _leader.Handle(NodeTick.Leadership);
        Assert.Equal(1, State.Configuration.StateMachineVersion);
    }

    [Fact]
    public void A_long_log_is_compared_with_a_servers_types_in_parts_with_pauses()
    {
        State.Append(Entry(3, 2, bytes: 16 * 1024 * 1024));
        State.Append(Entry(4, 2));
        var types = new CommandTypes(State, _bench.Machine, _leader.Followers);
        var change = new PendingChange(new DemoteVoter(Server2), ActorRefs.Nobody);
        Assert.Matches("3 of 4", types.WhyNotAllRead(Own, change));
        Assert.Matches("3 of 4", types.WhyNotAllRead(Own, change));
        _bench.Now += State.Settings.HeartbeatInterval;
        Assert.Null(types.WhyNotAllRead(Own, change));
    }

    [Fact]
    public void An_entry_is_skipped_only_where_every_voter_has_stopped_at_it()
    {
        _leader.Handle(Command);
        CommitAll();
        _bench.Machine.StopAt(Bench.FaultAt(3));
        Hear(Server2, stoppedAt: 3);
        _leader.Handle(new SkipEntry(3, 2));
        Assert.Matches("n3", Outbox.One<SkipRefused>().Reason);
        Hear(Server3, stoppedAt: 3);
        _leader.Handle(new SkipEntry(3, 2));
        Assert.Equal(EntryKind.SkipEntry, State.Log[4].Kind);
    }

    [Fact]
    public void Copies_of_a_restores_last_step_share_one_check_that_may_outlive_the_leadership()
    {
        _leader.Handle(new CompleteRestore(7));
        _leader.Handle(new CompleteRestore(7));
        Outbox.One<CheckReplacement>();
        _restores.OnReplacementChecked(new ReplacementChecked(7, null, IsWhole: true), intake: null);
        Assert.Equal((2, 2), (Outbox.Take<NotLeader>().Length, State.Log.LastIndex));
    }

    [Fact]
    public void Only_a_follower_that_has_nothing_of_a_snapshot_gets_the_newer_one()
    {
        _bench.TakeSnapshotAt(3);
        _leader.Handle(new SnapshotNeeded(Server2, 2));
        _leader.Handle(new SnapshotNeeded(Server3, 2));
        _leader.Handle(new TransferProgress(Server3, 2, new SnapshotTransfer(3, 5, 10)));
        _bench.TakeSnapshotAt(4);
        _leader.Transfers.RenewIfOutdated();
        Assert.Equal([4, 3], _leader.Reports.Statuses().Select(static follower => follower.Transfer!.Index));
    }

    private void Hear(ServerId server, long round = 0, long stoppedAt = 0) =>
        _leader.Handle(new HeartbeatAcknowledged(_bench.From(server), 2, round, _bench.Now, Own, null, new(2, stoppedAt)));

    private void Confirm(ServerId server) => _leader.Handle(new FollowerProgress(
        server, 2, ProgressState.Probe, State.Log.LastIndex, State.Log.LastIndex + 1, Bench.JournalOf(server), false));

    private void CommitAll()
    {
        _bench.Write();
        _leader.OnLogDurable(State.Journal.DurableIndex);
        Confirm(Server2);
        Confirm(Server3);
        _leader.CommitIfDue();
        foreach (var (index, configuration) in State.Configurations.Commit(State.CommitIndex))
        {
            _leader.Changes.OnCommitted(index, configuration);
        }
    }
}
