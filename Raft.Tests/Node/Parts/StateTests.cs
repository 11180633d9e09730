using Raft.Actors.Applying;
using Raft.Actors.Log;
using Raft.Actors.Node;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Identity;
using Raft.Actors.Node.Leading;
using Raft.Actors.Node.State;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Node.Parts;

/// <summary>Tests the Raft state of figure 3.1, its recovery, and the components that protect and report it.</summary>
public sealed class StateTests
{
    private readonly Bench _bench = new("shutdown-on-remove = on");

    private NodeState State => _bench.State;

    private ListOutbox Outbox => _bench.Outbox;

    [Fact]
    public void A_term_is_durable_only_after_its_write()
    {
        State.EnterTerm(3, Server2);
        Assert.Equal(2, State.HardState.DurableTerm);
        Assert.Equal(new HardStateChanged(3, Server2), Assert.Single(_bench.Write()));
        Assert.Equal(3, State.HardState.DurableTerm);
    }

    [Fact]
    public void A_configuration_counts_from_its_append_until_its_truncation()
    {
        State.Append(ConfigurationEntry(2, 2, Bench.Three.Without(Server1)));
        Assert.False(State.IsVoter);
        State.Truncate(2);
        Assert.True(State.IsVoter);
    }

    [Fact]
    public void Commits_of_one_step_are_taken_together_and_once()
    {
        _bench.AppendUpTo(5);
        Array.ForEach([2L, 4, 3], State.CommitUpTo);
        Assert.Equal((true, 0, 4), (State.TryTakeCommitted(out var before), before, State.CommitIndex));
        Assert.False(State.TryTakeCommitted(out _));
        Assert.Throws<SafetyBrokenException>(() => State.Truncate(4));
    }

    [Fact]
    public void A_recovery_refuses_entries_of_no_group_and_a_hole()
    {
        var empty = new Bench(isEmpty: true);
        var recovery = new JournalRecovery(empty.State, empty.Outbox, empty.Kept, empty.Compaction);
        recovery.Read(1, new EntriesAppended(Entries(1, 1, 1)));
        Assert.Matches("no group identity", Assert.Throws<InvalidOperationException>(recovery.Check).Message);
        recovery.Read(2, new JournalIdentified(new JournalIdentity(1), new GroupIdentity(1)));
        recovery.Check();
        Assert.Throws<InvalidOperationException>(() => recovery.Read(4, new HardStateChanged(2, default)));
    }

    [Fact]
    public void A_founder_writes_the_identity_and_the_first_entry_once_all_have_pledged()
    {
        var empty = new Bench(isEmpty: true);
        empty.State.Identity.BeginJournal(static () => 5);
        empty.Founding.OnBootstrap(new Bootstrap(Bench.Three));
        empty.Write();
        empty.Founding.Handle(new PledgeResponse(empty.From(Server2), null));
        Assert.Matches("^n3 has not responded", empty.Serving.WhyNot);

        empty.Founding.Handle(new PledgeResponse(empty.From(Server3), null));
        empty.Founding.EndIfBegun();
        Assert.Empty(empty.Outbox.Take<ConfigurationChanged>());
        Assert.True(empty.Write() is [JournalIdentified { Group.IsNone: false }, EntriesAppended]);
        Assert.Equal(1, empty.Outbox.One<ConfigurationChanged>().Index);
        Assert.Equal(2, empty.Outbox.Take<BeginGroup>().Length);
    }

    [Fact]
    public void A_bootstrap_is_refused_when_a_group_of_other_servers_fills_this_one_up()
    {
        var empty = new Bench(isEmpty: true);
        empty.Founding.OnBootstrap(new Bootstrap(Bench.Three.Without(Server3)));
        empty.State.Append(ConfigurationEntry(1, 1, Bench.Three));
        empty.Founding.EndIfBegun();
        empty.Write();
        empty.Outbox.One<ConfigurationRefused>();
    }

    [Fact]
    public void A_campaign_counts_no_vote_of_another_journal_and_closes_its_box()
    {
        var campaign = new Campaign(State, Outbox);
        campaign.Begin(State.Configuration.Voters);
        campaign.Ask("votes", to => new RequestVote(State.HeaderTo(to), 1, 1, false));
        Assert.Equal([Server2, Server3], Outbox.Take<RequestVote>().Select(static asked => asked.Header.To));
        Assert.False(campaign.RecordOwn());
        Assert.False(campaign.Record(_bench.From(Server2, new JournalIdentity(9)), granted: true));
        Assert.True(campaign.Record(_bench.From(Server3), granted: true));
        campaign.End();
        Assert.Equal(["votes-0000000000000001"], Outbox.Stopped);
    }

    [Fact]
    public void The_door_refuses_an_answer_to_nothing_and_says_so_once()
    {
        var (door, vote) = (new PeerDoor(State, Outbox), new VoteResponse(_bench.From(Server2), true));
        Assert.False(door.Refuses(vote, wasAsked: true));
        Assert.True(door.Refuses(vote, wasAsked: false));
        Assert.True(door.Refuses(vote, wasAsked: false));
        Assert.Single(Outbox.Logged);
    }

    [Fact]
    public void A_member_must_leave_once_its_removal_is_committed()
    {
        var membership = new OwnMembership(State, Outbox);
        membership.OnCommitted(1, Bench.Three);
        State.Append(ConfigurationEntry(2, 2, Bench.Three.Without(Server1)));
        Assert.False(membership.MustLeave);
        State.Configurations.Commit(2);
        Assert.True(membership.MustLeave);
    }

    [Fact]
    public void Observers_hear_of_each_change_once()
    {
        _bench.Observing.TellWhatChanged();
        State.EnterTerm(3, default);
        _bench.Observing.TellWhatChanged();
        _bench.Observing.TellWhatChanged();
        Assert.Equal([2, 3], Outbox.Take<RoleChanged>().Select(static changed => changed.Term));
    }

    [Fact]
    public void The_status_gives_the_gravest_reason_for_not_serving()
    {
        var reports = new NodeReports(State, _bench.Machine, _bench.Serving, _bench.Kept, new ProposalQueue(new()));
        Assert.Null(reports.Status(null).NotServing);
        _bench.Machine.Lack();
        Assert.Matches("has no trusted state", reports.Status(null).NotServing);
        State.Safety.Break("two leaders");
        Assert.Matches("two leaders", reports.Status(null).NotServing);
    }

    [Fact]
    public void The_machine_gets_no_entry_of_a_version_that_it_does_not_support()
    {
        State.Append(ConfigurationEntry(2, 2, Bench.Three.WithStateMachineVersion(1)));
        _bench.AppendUpTo(4);
        State.CommitUpTo(4);
        _bench.Machine.HandOut([]);
        _bench.Machine.AskVersionIfExceeded();
        _bench.Machine.AskVersionIfExceeded();
        Outbox.One<TellVersion>();
        _bench.Machine.LearnVersion(1);
        Assert.Equal([1, 4], Outbox.Take<ApplyCommitted>().Select(static handed => handed.CommitIndex));
    }

    [Fact]
    public void A_first_fault_ends_the_life_and_a_second_waits_for_a_skip()
    {
        _bench.AppendUpTo(2);
        _bench.Faults().OnFault(Bench.FaultAt(2));
        var faults = _bench.Faults(Outbox.One<NodeFailed>("supervisor").Entries);
        faults.OnFault(Bench.FaultAt(2));
        State.Append(new LogEntry(3, 2, EntryKind.SkipEntry, SkippedEntry.Encode(2, 2), default, 0));
        _bench.Write();
        faults.RebuildIfSkipped();
        Assert.Empty(Outbox.Take<NodeFailed>());

        State.CommitUpTo(3);
        faults.RebuildIfSkipped();
        Assert.True(Outbox.One<NodeFailed>().IsWanted);
    }
}
