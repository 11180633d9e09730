namespace Raft.Actors.Node.Consensus.Elections;

/// <summary>A leadership transfer in progress (dissertation 3.10).</summary>
/// <param name="to">The target server.</param>
/// <param name="client">The client that receives the result; null if the leader is shutting down.</param>
/// <param name="term">The term of the current leader.</param>
internal sealed class LeadershipTransfer(ServerId to, IActorRef? client, long term)
{
    public ServerId To => to;

    public IActorRef? Client => client;

    public long Term => term;

    /// <summary>Whether TimeoutNow was sent to the target, which may become leader at any time afterwards.</summary>
    public bool IsTimeoutNowSent { get; set; }
}
