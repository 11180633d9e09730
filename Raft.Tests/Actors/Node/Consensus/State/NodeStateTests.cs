using Raft.Actors.Node;
using Raft.Actors.Node.Consensus;
using Raft.Actors.Node.Consensus.Elections;
using Raft.Actors.Node.Consensus.Membership;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services.Releases;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Log;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Node.Consensus.State;

/// <summary>
/// Tests the node's Raft state (dissertation figure 3.1), its recovery from the journal, and the components that validate and
/// report it.
/// </summary>
public sealed class NodeStateTests
{
    private readonly NodeComponentFixture _fixture = new("shutdown-on-remove = on");

    private NodeState State => _fixture.State;

    private RecordingOutput Output => _fixture.Output;

    [Fact]
    public void Term_is_durable_only_after_the_journal_flush()
    {
        State.SetTermAndVote(3, Server2);
        Assert.Equal(2, State.HardState.DurableTerm);
        Assert.Equal(new HardStateChanged(3, Server2), Assert.Single(_fixture.FlushJournal()));
        Assert.Equal(3, State.HardState.DurableTerm);
    }

    [Fact]
    public void Configuration_is_in_effect_from_its_append_until_it_is_truncated()
    {
        State.Append(ConfigurationEntry(2, 2, NodeComponentFixture.ThreeVoters.Without(Server1)));
        Assert.False(State.IsVoter);
        State.Truncate(2);
        Assert.True(State.IsVoter);
    }

    [Fact]
    public void Consecutive_commit_index_advances_are_coalesced_and_reported_once()
    {
        _fixture.AppendUpTo(5);
        Array.ForEach([2L, 4, 3], State.CommitUpTo);
        Assert.Equal((true, 0, 4), (State.TryTakeCommitted(out var before), before, State.CommitIndex));
        Assert.False(State.TryTakeCommitted(out _));
        Assert.Throws<SafetyBrokenException>(() => State.Truncate(4));
    }

    [Fact]
    public void Recovery_rejects_entries_without_a_group_identity_and_sequence_gaps()
    {
        var empty = new NodeComponentFixture(isEmpty: true);
        var recovery = new JournalRecovery(empty.State, empty.Output, empty.Retained, empty.Compactor);
        recovery.Replay(1, new EntriesAppended(Entries(1, 1, 1)));
        Assert.Matches("no group identity", Assert.Throws<InvalidOperationException>(recovery.Validate).Message);
        recovery.Replay(2, new JournalIdentified(new JournalIdentity(1), new GroupIdentity(1)));
        recovery.Validate();
        Assert.Throws<InvalidOperationException>(() => recovery.Replay(4, new HardStateChanged(2, default)));
    }

    [Fact]
    public void Bootstrap_writes_the_identity_and_first_entry_after_all_bootstrap_votes()
    {
        var empty = new NodeComponentFixture(isEmpty: true);
        empty.State.Identity.InitializeJournal(static () => 5);
        empty.Bootstrapper.OnBootstrap(new Bootstrap(NodeComponentFixture.ThreeVoters));
        empty.FlushJournal();
        empty.Bootstrapper.OnBootstrapVoteResponse(new(empty.HeaderFrom(Server2), null));
        Assert.Matches("^n3 has not responded", empty.Services.Health.NotServingReason);

        empty.Bootstrapper.OnBootstrapVoteResponse(new(empty.HeaderFrom(Server3), null));
        empty.Bootstrapper.CompleteIfBootstrapped();
        Assert.Empty(empty.Output.Take<ConfigurationChanged>());
        Assert.True(empty.FlushJournal() is [JournalIdentified { Group.IsNone: false }, EntriesAppended]);
        Assert.Equal(1, empty.Output.TakeSingle<ConfigurationChanged>().Index);
        Assert.Equal(2, empty.Output.Take<BootstrapEntryWritten>().Length);
    }

    [Theory]
    [InlineData("[{ id = n1, address = \"akka.tcp://raft@n1:1\" }]", true)]
    [InlineData("[]", false)]
    public void Empty_server_that_lists_only_itself_joins_no_group(string servers, bool isRejected)
    {
        var empty = new NodeComponentFixture($"servers = {servers}", isEmpty: true);
        var heartbeat = new Heartbeat(_fixture.HeaderFrom(Server2), 1);

        Assert.Equal(isRejected, new PeerValidator(empty.State, empty.Output).TryReject(heartbeat, wasSolicited: false));
    }

    [Theory]
    [InlineData(false, false, false)]
    [InlineData(true, false, false)]
    [InlineData(false, true, false)]
    [InlineData(false, false, true)]
    public void New_group_awaits_a_restore_if_any_voter_archives_its_log(bool first, bool second, bool third)
    {
        var empty = new NodeComponentFixture(isEmpty: true, isLogArchived: first);
        empty.State.Identity.InitializeJournal(static () => 5);
        empty.Bootstrapper.OnBootstrap(new Bootstrap(NodeComponentFixture.ThreeVoters));
        empty.FlushJournal();
        empty.Bootstrapper.OnBootstrapVoteResponse(new(empty.HeaderFrom(Server2), null) { MustWait = second });
        empty.Bootstrapper.OnBootstrapVoteResponse(new(empty.HeaderFrom(Server3), null) { MustWait = third });
        Assert.Equal(3, empty.State.Configuration.Servers.Length);
        Assert.Equal(first || second || third, empty.State.Configuration.IsWaiting);
    }

    [Fact]
    public void Bootstrap_is_refused_when_a_different_configuration_is_replicated_to_the_server()
    {
        var empty = new NodeComponentFixture(isEmpty: true);
        empty.Bootstrapper.OnBootstrap(new Bootstrap(NodeComponentFixture.ThreeVoters.Without(Server3)));
        empty.State.Append(ConfigurationEntry(1, 1, NodeComponentFixture.ThreeVoters));
        empty.Bootstrapper.CompleteIfBootstrapped();
        empty.FlushJournal();
        empty.Output.TakeSingle<ConfigurationRefused>();
    }

    [Fact]
    public void Campaign_ignores_a_vote_from_another_journal_and_stops_its_response_endpoint()
    {
        var campaign = new Campaign(State, Output);
        campaign.Start(State.Configuration.Voters);
        campaign.Broadcast("votes", to => new RequestVote(State.HeaderTo(to), 1, 1, false));
        Assert.Equal([Server2, Server3], Output.Take<RequestVote>().Select(static request => request.Header.To));
        campaign.RecordOwnVote();
        campaign.RecordVote(_fixture.HeaderFrom(Server2, new JournalIdentity(9)), granted: true);
        Assert.False(campaign.HasMajority);
        campaign.RecordVote(_fixture.HeaderFrom(Server3), granted: true);
        Assert.True(campaign.HasMajority);
        campaign.End();
        Assert.Equal(["votes-0000000000000001"], Output.Stopped);
    }

    [Fact]
    public void Campaign_reports_how_late_its_election_timer_is()
    {
        var campaign = new Campaign(State, Output);
        campaign.StartElectionTimer(TimeSpan.FromSeconds(1));
        _fixture.Now += TimeSpan.FromSeconds(5);
        Assert.InRange(campaign.TimerLag.TotalSeconds, 3, 4);
    }

    [Fact]
    public void Unsolicited_response_is_rejected_and_logged_once()
    {
        var (validator, vote) = (new PeerValidator(State, Output), new VoteResponse(_fixture.HeaderFrom(Server2), true));
        Assert.False(validator.TryReject(vote, wasSolicited: true));
        Assert.True(validator.TryReject(vote, wasSolicited: false));
        Assert.True(validator.TryReject(vote, wasSolicited: false));
        Assert.Single(Output.Logged);
    }

    [Fact]
    public void Removed_member_shuts_down_only_once_its_removal_is_committed()
    {
        var membership = new LocalMembership(State, Output);
        membership.OnCommitted(1, NodeComponentFixture.ThreeVoters);
        State.Append(ConfigurationEntry(2, 2, NodeComponentFixture.ThreeVoters.Without(Server1)));
        Assert.False(membership.ShouldShutDown);
        State.Configurations.Commit(2);
        Assert.True(membership.ShouldShutDown);
    }

    [Fact]
    public void Observers_are_notified_once_per_change()
    {
        _fixture.Observations.PublishChanges();
        State.SetTermAndVote(3, default);
        _fixture.Observations.PublishChanges();
        _fixture.Observations.PublishChanges();
        Assert.Equal([2, 3], Output.Take<RoleChanged>().Select(static changed => changed.Term));
    }

    [Fact]
    public void Status_reports_the_most_severe_reason_for_not_serving()
    {
        Assert.Null(_fixture.Services.Status.NotServing);
        _fixture.Machine.MarkStateMissing();
        Assert.Matches("it has no state", _fixture.Services.Status.NotServing);
        State.Safety.RecordViolation("two leaders");
        Assert.Matches("two leaders", _fixture.Services.Status.NotServing);
    }

    [Fact]
    public void State_machine_receives_no_entries_of_an_unsupported_version()
    {
        State.Append(ConfigurationEntry(2, 2, NodeComponentFixture.ThreeVoters.WithStateMachineVersion(1)));
        _fixture.AppendUpTo(4);
        State.CommitUpTo(4);
        _fixture.Machine.DispatchCommitted([]);
        var versions = new VersionQueries(State, Output, _fixture.Machine, _fixture.Policy.Version);
        versions.QueryIfUnsupported();
        versions.QueryIfUnsupported();
        Output.TakeSingle<GetSupportedVersion>();
        versions.OnReported(1);
        Assert.Equal([1, 4], Output.Take<ApplyCommitted>().Select(static message => message.CommitIndex));
    }

    [Fact]
    public void First_state_machine_fault_restarts_the_node_and_a_second_waits_for_a_committed_SkipEntry()
    {
        _fixture.AppendUpTo(2);
        _fixture.CreateFaultHandler().OnFault(NodeComponentFixture.FaultAt(2));
        var faults = _fixture.CreateFaultHandler(Output.TakeSingle<NodeFailed>("supervisor").Entries);
        faults.OnFault(NodeComponentFixture.FaultAt(2));
        State.Append(new LogEntry(3, 2, EntryKind.SkipEntry, SkippedEntry.Encode(2, 2), default, 0));
        _fixture.FlushJournal();
        faults.RebuildIfSkipped();
        Assert.Empty(Output.Take<NodeFailed>());

        State.CommitUpTo(3);
        faults.RebuildIfSkipped();
        Assert.True(Output.TakeSingle<NodeFailed>().IsIntentional);
    }
}
