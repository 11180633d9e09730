using CsCheck;
using Raft.Actors.Replication;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Replication;

/// <summary>
/// Tests that a read is confirmed only by a heartbeat round that started after the read arrived (dissertation 6.4).
/// </summary>
public sealed class ReadIndexQueueTests
{
    private readonly ReadIndexQueue<string> _queue = new(Server1);

    [Fact]
    public void Read_is_confirmed_when_a_majority_acknowledges_a_later_heartbeat_round()
    {
        _queue.Add("a");
        Assert.True(_queue.NeedsRound);
        Assert.Equal(1, _queue.StartRound());
        Assert.False(_queue.NeedsRound);
        Assert.Empty(_queue.TakeConfirmed(Voters(3)));
        _queue.Acknowledge(Server2, 1);
        Assert.Equal(["a"], _queue.TakeConfirmed(Voters(3)));
        Assert.Equal(0, _queue.Count);
    }

    [Fact]
    public void Round_already_in_progress_does_not_confirm_a_new_read()
    {
        _queue.Add("a");
        _queue.StartRound();
        _queue.Add("b");
        Assert.True(_queue.NeedsRound);
        Assert.Equal(0, _queue.ConfirmedRound(Voters(3)));
        _queue.Acknowledge(Server2, 1);
        Assert.Equal(["a"], _queue.TakeConfirmed(Voters(3)));
        Assert.Equal(1, _queue.ConfirmedRound(Voters(3)));
        Assert.Equal(2, _queue.StartRound());
        _queue.Acknowledge(Server3, 1);
        Assert.Empty(_queue.TakeConfirmed(Voters(3)));
        _queue.Acknowledge(Server3, 2);
        Assert.Equal(["b"], _queue.TakeConfirmed(Voters(3)));
    }

    [Fact]
    public void Pending_reads_share_one_round_and_keep_their_order()
    {
        _queue.Add("a");
        _queue.Add("b");
        _queue.Add("c");
        _queue.StartRound();
        _queue.Acknowledge(Server3, 1);
        Assert.Equal(["a", "b", "c"], _queue.TakeConfirmed(Voters(3)));
        Assert.False(_queue.NeedsRound);
    }

    [Fact]
    public void Single_voter_confirms_reads_without_responses()
    {
        _queue.Add("a");
        _queue.StartRound();
        Assert.Equal(["a"], _queue.TakeConfirmed(Voters(1)));
    }

    [Fact]
    public void Stale_duplicate_and_non_member_responses_are_ignored()
    {
        _queue.Add("a");
        _queue.StartRound();
        _queue.Acknowledge(new ServerId("n9"), 1);
        _queue.Acknowledge(Server2, 0);
        Assert.Empty(_queue.TakeConfirmed(Voters(3)));
        _queue.Acknowledge(Server2, 1);
        _queue.Acknowledge(Server2, 1);
        Assert.Empty(_queue.TakeConfirmed(Voters(5)));
    }

    [Fact]
    public void No_read_is_confirmed_without_voters()
    {
        _queue.Add("a");
        _queue.StartRound();
        Assert.Empty(_queue.TakeConfirmed([]));
    }

    [Fact]
    public void All_pending_reads_are_drained_when_leadership_is_lost()
    {
        _queue.Add("a");
        _queue.StartRound();
        _queue.Add("b");
        Assert.Equal(["a", "b"], _queue.TakeAll());
        Assert.Equal(0, _queue.Count);
    }

    /// <summary>
    /// For any order of reads, rounds and responses, a read is confirmed only after a majority acknowledged a round that
    /// started after it arrived.
    /// </summary>
    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Read_is_never_confirmed_by_a_round_that_started_before_it() =>
        Gen.Select(Gen.Int[0, 3], Gen.Int[1, 5], Gen.Int[0, 3]).List[1, 60].TryEach(
            static steps =>
            {
                var queue = new ReadIndexQueue<int>(Server1);
                var roundAtArrival = new List<long>();
                var acknowledgedRound = Voters(5).ToDictionary(static voter => voter, static _ => 0L);
                foreach (var (kind, number, back) in steps)
                {
                    switch (kind)
                    {
                        case 0:
                            queue.Add(roundAtArrival.Count);
                            roundAtArrival.Add(queue.Round);
                            break;
                        case 1 when queue.NeedsRound:
                            queue.StartRound();
                            break;
                        default:
                            var round = Math.Max(0, queue.Round - back);
                            acknowledgedRound[Voters(5)[number - 1]] = Math.Max(round, acknowledgedRound[Voters(5)[number - 1]]);
                            queue.Acknowledge(Voters(5)[number - 1], round);
                            break;
                    }

                    acknowledgedRound[Server1] = queue.Round;
                    foreach (var confirmed in queue.TakeConfirmed(Voters(5)))
                    {
                        Assert.True(acknowledgedRound.Values.Count(latest => latest > roundAtArrival[confirmed]) >= 3);
                    }
                }
            },
            inputs: 3000);
}
