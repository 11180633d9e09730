using Raft.Actors.Node.Consensus.State;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Node.Consensus.State;

public sealed class HardStateTests
{
    [Fact]
    public void Recovered_term_and_vote_are_durable()
    {
        var state = new HardState();
        state.Recover(3, default);
        state.Recover(3, Server1);
        state.Recover(5, Server2);

        Assert.Equal((5, Server2, 5), (state.Term, state.VotedFor, state.DurableTerm));
    }

    [Fact]
    public void New_term_is_not_durable_until_it_is_marked_durable()
    {
        var state = new HardState();
        state.Recover(3, Server1);
        state.Set(4, default);

        Assert.Equal((4, default, 3), (state.Term, state.VotedFor, state.DurableTerm));
        state.MarkDurable(4);
        Assert.Equal(4, state.DurableTerm);
    }

    [Fact]
    public void Recovery_rejects_a_journal_whose_term_decreases()
    {
        var state = new HardState();
        state.Recover(3, Server1);

        var refused = Assert.Throws<InvalidOperationException>(() => state.Recover(2, default));
        Assert.Contains("from 3 to 2", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Recovery_rejects_a_journal_with_two_votes_in_one_term()
    {
        var state = new HardState();
        state.Recover(3, Server1);

        var refused = Assert.Throws<InvalidOperationException>(() => state.Recover(3, Server2));
        Assert.Contains("has two votes", refused.Message, StringComparison.Ordinal);
    }
}
