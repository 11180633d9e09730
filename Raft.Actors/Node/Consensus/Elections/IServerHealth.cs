namespace Raft.Actors.Node.Consensus.Elections;

/// <summary>What the elections and the follower's rules ask the services about this server.</summary>
internal interface IServerHealth
{
    /// <summary>The duties that this server may take on now.</summary>
    Eligibility Eligibility { get; }

    /// <summary>The most serious reason why the server may not serve; null if it may.</summary>
    string? NotServingReason { get; }

    /// <summary>Describes a state machine that is blocked on this server alone; otherwise null.</summary>
    string? BlockedReason { get; }

    /// <summary>Whether this follower may serve a read that was meant for the leader: nothing is wrong with its state.</summary>
    bool MayStandInForLeader { get; }

    /// <summary>Takes what the leader's heartbeat says about the other servers.</summary>
    void OnHeartbeat(Heartbeat heartbeat);

    /// <summary>Creates the response to a heartbeat, which carries this server's status.</summary>
    HeartbeatResponse CreateResponse(Heartbeat heartbeat, int unreachablePeers);
}
