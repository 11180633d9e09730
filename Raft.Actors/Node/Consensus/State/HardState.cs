namespace Raft.Actors.Node.Consensus.State;

/// <summary>The current term and vote. Together with the log, this is the persistent state of figure 2.</summary>
internal sealed class HardState
{
    /// <summary>The current term. It may not be durable yet.</summary>
    public long Term { get; private set; }

    /// <summary>The candidate that received this server's vote in the current term; none if it has not voted.</summary>
    public ServerId VotedFor { get; private set; }

    /// <summary>The latest term that is durable.</summary>
    public long DurableTerm { get; private set; }

    /// <summary>
    /// Replays a term and vote from the journal. Terms never decrease and have at most one vote; a journal that violates this
    /// is corrupt or was written by two servers. The only exception is a manual recovery from an invalid term.
    /// </summary>
    /// <exception cref="InvalidOperationException">The term decreases, or has a second vote.</exception>
    public void Recover(long term, ServerId votedFor)
    {
        if (term < Term && Term <= TermLimits.MaxTerm)
        {
            throw new InvalidOperationException($"the journal's term decreases from {Term} to {term}");
        }

        if (term == Term && !VotedFor.IsNone && votedFor != VotedFor)
        {
            throw new InvalidOperationException($"the journal has two votes in term {Term}: for {VotedFor} and for {votedFor}");
        }

        Set(term, votedFor);
        DurableTerm = term;
    }

    /// <summary>Sets the current term and vote.</summary>
    public void Set(long term, ServerId votedFor)
    {
        Term = term;
        VotedFor = votedFor;
    }

    /// <summary>Records that a term is durable.</summary>
    public void MarkDurable(long term) => DurableTerm = term;
}
