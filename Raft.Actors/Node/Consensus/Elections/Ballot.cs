namespace Raft.Actors.Node.Consensus.Elections;

/// <summary>Tallies the votes of one election or pre-vote (dissertation 3.4). Only voters count, each at most once.</summary>
internal sealed class Ballot(ImmutableArray<ServerId> voters)
{
    private readonly Dictionary<ServerId, bool> _votes = [];

    /// <summary>Whether a majority of the voters has granted its vote.</summary>
    public bool IsWon => Quorum.IsReached(_votes.Values.Count(static vote => vote), voters.Length);

    /// <summary>Records a voter's response. Only its first counts, because a server has one vote per term.</summary>
    public void Record(ServerId voter, bool granted)
    {
        if (voters.Contains(voter))
        {
            _votes.TryAdd(voter, granted);
        }
    }
}
