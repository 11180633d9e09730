namespace Raft.Actors.Replication;

/// <summary>
/// Tracks each voter's match index on the leader and derives the commit index (figure 2, last rule for
/// leaders). An entry is committed once it is durable on a majority of voters <b>and</b> that majority has reached the first
/// entry of the leader's term. Entries from earlier terms commit only together with that entry (3.6.2; hashicorp/raft's
/// startIndex).
/// </summary>
/// <example>
/// A majority alone is not enough. The brackets list the terms of each server's entries:
/// <code>
/// n1 [1, 2, 4]   leads term 4, and has just copied its old entry 2 to n2
/// n2 [1, 2]
/// n3 [1, 3]      led term 3, and crashed before it replicated anything
/// </code>
/// Entry 2 is on a majority. But if n1 crashes now, n2 votes for n3, whose last term is higher, and n3 overwrites that entry.
/// Once n2 also has the entry of term 4, n3 can no longer win, and both entries commit.
/// </example>
internal sealed class Commitment
{
    private readonly Dictionary<ServerId, long> _matchIndexes = [];
    private ImmutableArray<ServerId> _voters = [];
    private long _limit = long.MaxValue;

    /// <summary>Starts tracking for a new term.</summary>
    /// <param name="voters">The voters of the active configuration.</param>
    /// <param name="startIndex">The first index of the leader's term.</param>
    /// <param name="commitIndex">The leader's current commit index.</param>
    public Commitment(ImmutableArray<ServerId> voters, long startIndex, long commitIndex)
    {
        StartIndex = startIndex;
        CommitIndex = commitIndex;
        SetVoters(voters);
    }

    /// <summary>The first index of the leader's own term.</summary>
    public long StartIndex { get; }

    /// <summary>The highest committed index. It never decreases.</summary>
    public long CommitIndex { get; private set; }

    /// <summary>
    /// Whether an entry of the leader's own term is committed. Only then is its commit index known to be current
    /// (dissertation 6.4).
    /// </summary>
    public bool HasCommittedInTerm => CommitIndex >= StartIndex;

    /// <summary>
    /// Switches to the voters of a new configuration, and returns whether the commit index advanced. Remaining voters keep
    /// their match index. A removed voter's match index is discarded, because the server may rejoin with an empty disk.
    /// </summary>
    public bool SetVoters(ImmutableArray<ServerId> voters)
    {
        foreach (var server in _matchIndexes.Keys.ToArray())
        {
            if (!voters.Contains(server))
            {
                _matchIndexes.Remove(server);
            }
        }

        _voters = voters;
        return Recalculate();
    }

    /// <summary>
    /// Records a server's durable match index. It decreases only if the server has lost acknowledged entries; the commit
    /// index never does.
    /// </summary>
    /// <returns>Whether the commit index advanced.</returns>
    public bool Match(ServerId server, long matchIndex)
    {
        if (matchIndex == _matchIndexes.GetValueOrDefault(server))
        {
            return false;
        }

        _matchIndexes[server] = matchIndex;
        return Recalculate();
    }

    /// <summary>Prevents entries after the given index from committing, even if a majority has them.</summary>
    public void LimitTo(long index)
    {
        _limit = index;
        Recalculate();
    }

    private bool Recalculate()
    {
        if (_voters.IsEmpty)
        {
            return false;
        }

        Span<long> matched = stackalloc long[_voters.Length];
        for (var i = 0; i < matched.Length; i++)
        {
            matched[i] = _matchIndexes.GetValueOrDefault(_voters[i]);
        }

        var quorumIndex = Math.Min(Quorum.ReachedBy(matched), _limit);
        if (quorumIndex < StartIndex || quorumIndex <= CommitIndex)
        {
            return false;
        }

        CommitIndex = quorumIndex;
        return true;
    }
}
