using CsCheck;
using Raft.Actors.Replication;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Replication;

/// <summary>
/// Tests that a follower serves a read only once it has applied a read index that the leader issued after the read arrived
/// (dissertation 6.4).
/// </summary>
public sealed class FollowerReadsTests
{
    private const long First = 1000;

    private static readonly TimeSpan Timeout = Milliseconds(500);

    private readonly FollowerReads<string> _reads = new(First);

    [Fact]
    public void Read_waits_until_its_read_index_is_received_and_applied_locally()
    {
        _reads.Add("a");
        Assert.True(_reads.IsDue(Milliseconds(1), Timeout));
        Assert.Equal(First + 1, _reads.RecordRequest(Milliseconds(1)));
        Assert.Empty(_reads.TakeApplied(100));
        _reads.OnResponse(First + 1, 7, Milliseconds(2));
        Assert.Empty(_reads.TakeApplied(6));
        Assert.Equal(1, _reads.Count);
        Assert.Null(_reads.FreshAsOf);
        Assert.Equal(["a"], _reads.TakeApplied(7));
        Assert.Equal(0, _reads.Count);
    }

    [Fact]
    public void Freshness_is_measured_from_when_the_read_index_request_was_sent()
    {
        _reads.ScheduleRequest();
        _reads.RecordRequest(Milliseconds(10));
        _reads.OnResponse(First + 1, 7, Milliseconds(2));
        Assert.Empty(_reads.TakeApplied(7));
        Assert.Equal(Milliseconds(10), _reads.FreshAsOf);
    }

    [Fact]
    public void Read_index_requested_before_a_read_arrived_does_not_cover_it()
    {
        _reads.Add("a");
        _reads.RecordRequest(Milliseconds(1));
        _reads.Add("b");
        Assert.False(_reads.IsDue(Milliseconds(2), Timeout));
        _reads.OnResponse(First + 1, 7, Milliseconds(2));
        Assert.Equal(["a"], _reads.TakeApplied(7));
        Assert.True(_reads.IsDue(Milliseconds(3), Timeout));
        _reads.RecordRequest(Milliseconds(3));
        _reads.OnResponse(First + 2, 7, Milliseconds(2));
        Assert.Equal(["b"], _reads.TakeApplied(7));
    }

    [Fact]
    public void Pending_reads_share_one_request_and_keep_their_order()
    {
        _reads.Add("a");
        _reads.Add("b");
        _reads.Add("c");
        _reads.RecordRequest(Milliseconds(1));
        _reads.OnResponse(First + 1, 7, Milliseconds(2));
        Assert.Equal(["a", "b", "c"], _reads.TakeApplied(9));
        Assert.False(_reads.IsDue(Milliseconds(2), Timeout));
    }

    [Fact]
    public void Read_index_request_is_retried_after_a_timeout_or_a_leader_change()
    {
        _reads.Add("a");
        _reads.RecordRequest(Milliseconds(1));
        Assert.False(_reads.IsDue(Milliseconds(500), Timeout));
        Assert.True(_reads.IsDue(Milliseconds(501), Timeout));
        _reads.MarkRequestsLost();
        Assert.True(_reads.IsDue(Milliseconds(2), Timeout));
        _reads.RecordRequest(Milliseconds(2));
        Assert.False(_reads.IsDue(Milliseconds(3), Timeout));

        // The late response to the first request is still valid, because the read arrived before that request was sent.
        _reads.OnResponse(First + 1, 7, Milliseconds(2));
        Assert.Equal(["a"], _reads.TakeApplied(7));
    }

    [Fact]
    public void Unsolicited_read_index_responses_are_ignored()
    {
        _reads.Add("a");
        _reads.OnResponse(First + 1, 7, Milliseconds(2));
        _reads.RecordRequest(Milliseconds(1));
        _reads.OnResponse(First, 7, Milliseconds(2));
        _reads.OnResponse(First + 2, 7, Milliseconds(2));
        _reads.OnResponse(1, 7, Milliseconds(2));
        Assert.Empty(_reads.TakeApplied(7));
        _reads.OnResponse(First + 1, 7, Milliseconds(2));
        _reads.OnResponse(First + 1, 3, Milliseconds(2));
        Assert.Equal(["a"], _reads.TakeApplied(7));
    }

    [Fact]
    public void Read_can_be_removed_before_or_after_its_read_index_arrives()
    {
        _reads.Add("a");
        _reads.Add("b");
        _reads.RecordRequest(Milliseconds(1));
        _reads.OnResponse(First + 1, 7, Milliseconds(2));
        _reads.Add("c");
        _reads.Add("d");
        Assert.Equal(["a", "c"], _reads.TakeWhere(static read => read is "a" or "c"));
        Assert.Equal(["b"], _reads.TakeApplied(7));
        Assert.Equal(1, _reads.Count);
    }

    [Fact]
    public void Pending_read_indexes_stay_bounded_while_the_commit_index_stalls()
    {
        for (var number = 1; number <= 1000; number++)
        {
            _reads.ScheduleRequest();
            _reads.OnResponse(_reads.RecordRequest(Milliseconds(number)), number, Milliseconds(number));
        }

        Assert.Empty(_reads.TakeApplied(999));
        Assert.True(_reads.FreshAsOf < Milliseconds(100));
        Assert.Empty(_reads.TakeApplied(1000));
        Assert.Equal(Milliseconds(1000), _reads.FreshAsOf);
    }

    /// <summary>
    /// Despite lost, delayed and duplicated responses, a read is served at or after the leader's commit index at the time the
    /// read arrived.
    /// </summary>
    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Read_is_never_served_below_the_leaders_commit_index_at_its_arrival() =>
        Gen.Select(Gen.Int[0, 4], Gen.Int[0, 5]).List[1, 80].TryEach(
            static steps =>
            {
                var reads = new FollowerReads<long>(First);
                var (now, leaderCommit, ownCommit) = (0L, 0L, 0L);
                var sent = new List<(long Sequence, long Index)>();
                foreach (var (kind, number) in steps)
                {
                    now++;
                    switch (kind)
                    {
                        case 0:
                            reads.Add(leaderCommit);
                            break;
                        case 1:
                            leaderCommit += number;
                            break;
                        case 2 when reads.IsDue(Milliseconds(now), Milliseconds(number)):
                            sent.Add((reads.RecordRequest(Milliseconds(now)), leaderCommit));
                            break;
                        case 3 when sent.Count > 0:
                            var (sequence, index) = sent[number % sent.Count];
                            reads.OnResponse(sequence, index, Milliseconds(now));
                            break;
                        default:
                            ownCommit = Math.Min(leaderCommit, ownCommit + number);
                            break;
                    }

                    foreach (var committedBefore in reads.TakeApplied(ownCommit))
                    {
                        Assert.True(ownCommit >= committedBefore);
                    }
                }
            },
            inputs: 3000);
}
