using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Follower;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.StateMachine.Replica.Messages;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Node.Consensus.Follower;

/// <summary>Tests the components of a follower whose leader is n2.</summary>
public sealed class FollowerComponentTests
{
    private readonly NodeComponentFixture _fixture = new("apply-on-follower = forward");
    private readonly AppendEntriesHandler _appendHandler;
    private readonly HeartbeatHandler _heartbeatHandler;
    private readonly FollowerReadHandler _readHandler;

    public FollowerComponentTests()
    {
        State.Leader.Set(Server2);
        _appendHandler = new AppendEntriesHandler(State, Output, _fixture.Snapshots);
        var health = _fixture.Services.Health;
        _heartbeatHandler = new HeartbeatHandler(State, Output, health, static () => 0);
        var queries = new QueryDispatcher(State, Output, _fixture.Machine.Shared.Queries);
        var forwarder = new RequestForwarder(State, Output);
        _readHandler = new FollowerReadHandler(State, Output, _fixture.Machine, health, queries, forwarder, firstSequence: 100);
    }

    private NodeState State => _fixture.State;

    private RecordingOutput Output => _fixture.Output;

    private PeerHeader Leader => _fixture.HeaderFrom(Server2);

    [Fact]
    public void Entries_are_committed_and_acknowledged_in_one_response_after_the_flush()
    {
        _appendHandler.OnAppendEntries(new AppendEntries(Leader, 1, 1, 1, Entries(2, 2), 9));
        _appendHandler.OnAppendEntries(new AppendEntries(Leader, 2, 2, 2, Entries(3, 2), 9));
        Assert.Equal((0, 0), (Output.Take<AppendEntriesResponse>().Length, State.CommitIndex));
        _fixture.FlushJournal();
        Assert.Equal((3, 3), (Output.TakeSingle<AppendEntriesResponse>().MatchIndex, State.CommitIndex));
    }

    [Fact]
    public void Log_conflict_is_rejected_and_the_retry_overwrites_the_conflicting_entries()
    {
        _fixture.AppendUpTo(4);
        State.SetTermAndVote(3, default);
        Output.RecordInfo();
        _appendHandler.OnAppendEntries(new AppendEntries(Leader, 1, 3, 3, [], 0));
        Assert.True(Output.TakeSingle<AppendEntriesResponse>() is { Success: false, ConflictTerm: 2, ConflictIndex: 2 });
        Assert.Contains(Output.Logged, static line => line.Contains("rejected entries after 3/3 from n2"));
        _appendHandler.OnAppendEntries(new AppendEntries(Leader, 2, 1, 1, Entries(2, 2, 3), 0));
        Assert.Equal([1, 2, 3], TermsOf(State.Log.View));
    }

    [Theory]
    [InlineData(0.5, 1)]
    [InlineData(5, 0)]
    public void Entries_that_a_full_log_dropped_arrive_again_if_it_has_room_while_the_leader_waits(double seconds, int expected)
    {
        var fixture = new NodeComponentFixture("snapshots { max-log-bytes = 1MiB, threshold-bytes = 1KiB, trailing-bytes = 0 }");
        var handler = new AppendEntriesHandler(fixture.State, fixture.Output, fixture.Snapshots);
        fixture.State.Append(Entry(2, 2, bytes: 1 << 20));
        fixture.ApplyUpTo(2);
        var request = new AppendEntries(Leader, 1, 2, 2, Entries(3, 2), 2);

        handler.OnAppendEntries(request);
        handler.RedeliverIfLogHasRoom();
        Assert.Empty(fixture.Output.Take<IPeerMessage>());

        fixture.Now += TimeSpan.FromSeconds(seconds);
        fixture.State.Log.CompactTo(2);
        handler.RedeliverIfLogHasRoom();
        handler.RedeliverIfLogHasRoom();
        Assert.Equal(Enumerable.Repeat(request, expected), fixture.Output.Take<AppendEntries>(to: "node"));
    }

    /// <summary>The group was recovered by force from a server that lagged behind this one.</summary>
    [Fact]
    public void Leader_of_another_history_is_detected_before_the_start_of_the_log()
    {
        _fixture.AppendUpTo(9);
        _fixture.ApplyUpTo(9);
        State.Log.CompactTo(8);
        State.SetTermAndVote(7, default);

        Assert.Throws<SafetyBrokenException>(() => _appendHandler.OnAppendEntries(new AppendEntries(Leader, 1, 4, 7, [], 4)));
        Assert.Throws<SafetyBrokenException>(
            () => _appendHandler.OnAppendEntries(new AppendEntries(Leader, 2, 3, 2, Entries(4, 7), 4)));
        _readHandler.OnRead(new Read("q", ReadConsistency.Follower));
        Assert.Throws<SafetyBrokenException>(() => _readHandler.OnReadIndexResponse(new ReadIndexResponse(Leader, 100, 4)));
    }

    [Fact]
    public void Heartbeat_response_waits_for_a_new_term_to_be_durable_but_not_for_entries()
    {
        State.Append(Entry(2, 2));
        _heartbeatHandler.OnHeartbeat(new Heartbeat(Leader, 1));
        State.SetTermAndVote(3, default);
        _heartbeatHandler.OnHeartbeat(new Heartbeat(Leader, 2));
        Assert.Equal(1, Output.TakeSingle<HeartbeatResponse>().Sequence);
        _fixture.FlushJournal();
        Assert.Equal(2, Output.TakeSingle<HeartbeatResponse>().Sequence);
    }

    [Fact]
    public void Follower_read_waits_for_the_read_index_and_then_for_its_commit()
    {
        _readHandler.OnRead(new Read("q", ReadConsistency.Follower));
        _readHandler.ProcessWaiting();
        _readHandler.ProcessWaiting();
        _readHandler.OnReadIndexResponse(new ReadIndexResponse(Leader, Output.TakeSingle<RequestReadIndex>("n2").Sequence, 3));
        _fixture.ApplyUpTo(2);
        _readHandler.ProcessWaiting();
        Assert.Empty(Output.Take<RunQueries>());
        _fixture.ApplyUpTo(3);
        _readHandler.ProcessWaiting();
        Output.TakeSingle<RunQueries>("machine");
    }

    [Fact]
    public void Pending_read_is_rejected_when_a_snapshot_starts_loading()
    {
        _readHandler.OnRead(new Read("q", ReadConsistency.Follower));
        _fixture.Machine.Load(NodeComponentFixture.Snapshot(1, 9), libraryOnly: false);
        _readHandler.ProcessWaiting();
        Assert.Matches("snapshot at index 9", Output.TakeSingle<Unavailable>().Message);
    }

    [Fact]
    public void Request_is_forwarded_only_if_its_rules_allow_it()
    {
        var forwarder = new RequestForwarder(State, Output);
        Assert.False(forwarder.TryForward(new BeginRestore(1, 1)));
        Assert.True(forwarder.TryForward(new TransferLeadership()));
        Assert.IsType<TransferLeadership>(Output.TakeSingle<ForwardedRequest>("n2").Request);
        Assert.Equal(0, forwarder.Count);
    }
}
