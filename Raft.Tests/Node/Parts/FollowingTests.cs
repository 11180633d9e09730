using Raft.Actors.Applying;
using Raft.Actors.Node.Following;
using Raft.Actors.Node.State;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Node.Parts;

/// <summary>Tests the components of a follower whose leader is n2.</summary>
public sealed class FollowingTests
{
    private readonly Bench _bench = new("apply-on-follower = forward");
    private readonly LogReceiver _receiver;
    private readonly FollowerReading _reading;

    public FollowingTests()
    {
        State.Leader.Change(Server2);
        var rest = new FollowerRest(State, Outbox, _bench.Serving, _bench.Snapshots);
        _receiver = new LogReceiver(State, Outbox, _bench.Machine, _bench.Serving, _bench.Kept, _bench.Snapshots, rest);
        _reading = new FollowerReading(State, Outbox, _bench.Machine, _bench.Serving, firstSequence: 100);
    }

    private NodeState State => _bench.State;

    private ListOutbox Outbox => _bench.Outbox;

    private PeerHeader Leader => _bench.From(Server2);

    [Fact]
    public void Entries_are_confirmed_and_committed_after_their_write_by_one_answer()
    {
        _receiver.OnAppendEntries(new AppendEntries(Leader, 1, 1, 1, Entries(2, 2), 9));
        _receiver.OnAppendEntries(new AppendEntries(Leader, 2, 2, 2, Entries(3, 2), 9));
        Assert.Equal((0, 0), (Outbox.Take<AppendEntriesResponse>().Length, State.CommitIndex));
        _bench.Write();
        Assert.Equal((3, 3), (Outbox.One<AppendEntriesResponse>().MatchIndex, State.CommitIndex));
    }

    [Fact]
    public void A_conflict_is_denied_and_then_replaced()
    {
        _bench.AppendUpTo(4);
        State.EnterTerm(3, default);
        _receiver.OnAppendEntries(new AppendEntries(Leader, 1, 3, 3, [], 0));
        Assert.True(Outbox.One<AppendEntriesResponse>() is { Success: false, ConflictTerm: 2, ConflictIndex: 2 });
        _receiver.OnAppendEntries(new AppendEntries(Leader, 2, 1, 1, Entries(2, 2, 3), 0));
        Assert.Equal([1, 2, 3], TermsOf(State.Log.View));
    }

    [Fact]
    public void A_heartbeat_waits_for_a_new_term_and_for_no_entry()
    {
        State.Append(Entry(2, 2));
        _receiver.OnHeartbeat(new Heartbeat(Leader, 1));
        State.EnterTerm(3, default);
        _receiver.OnHeartbeat(new Heartbeat(Leader, 2));
        Assert.Equal(1, Outbox.One<HeartbeatResponse>().Sequence);
        _bench.Write();
        Assert.Equal(2, Outbox.One<HeartbeatResponse>().Sequence);
    }

    [Fact]
    public void A_read_waits_for_the_leaders_index_and_then_for_its_commit()
    {
        _reading.OnRead(new Read("q", ReadConsistency.Follower));
        _reading.AnswerOrAsk();
        _reading.AnswerOrAsk();
        _reading.Handle(new ReadIndexResponse(Leader, Outbox.One<RequestReadIndex>("n2").Sequence, 3));
        _bench.ApplyUpTo(2);
        _reading.AnswerOrAsk();
        Assert.Empty(Outbox.Take<RunQueries>());
        _bench.ApplyUpTo(3);
        _reading.AnswerOrAsk();
        Outbox.One<RunQueries>("machine");
    }

    [Fact]
    public void A_read_that_waits_is_refused_when_the_state_goes()
    {
        _reading.OnRead(new Read("q", ReadConsistency.Follower));
        _bench.Machine.Load(Bench.Snapshot(1, 9), libraryOnly: false);
        _reading.AnswerOrAsk();
        Assert.Matches("snapshot at index 9", Outbox.One<Unavailable>().Message);
    }

    [Fact]
    public void A_request_is_passed_on_as_its_rules_say()
    {
        var passedOn = new PassedOnRequests(State, Outbox);
        Assert.False(passedOn.TryPassOn(new BeginRestore(1, 1)));
        Assert.True(passedOn.TryPassOn(new TransferLeadership()));
        Assert.IsType<TransferLeadership>(Outbox.One<ForwardedRequest>("n2").Request);
        Assert.Equal(0, passedOn.Count);
    }
}
