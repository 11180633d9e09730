namespace Raft.Actors.Node.Consensus.Membership;

/// <summary>The membership change that a leader is processing. There is at most one at a time.</summary>
internal sealed class PendingChange(MembershipRequest request, IActorRef client)
{
    public MembershipRequest Request { get; } = request;

    /// <summary>The client that is waiting for the result.</summary>
    public IActorRef Client { get; } = client;

    /// <summary>
    /// The index of the configuration entry that must be committed; 0 while a new voter is catching up and no entry is
    /// pending.
    /// </summary>
    public long Index { get; set; }

    /// <summary>
    /// The actor that checks whether the server is reachable; null once the server has responded, or if no check is needed.
    /// </summary>
    public IActorRef? Probe { get; init; }

    /// <summary>The responses that a removal or demotion waits for; null once the change has started.</summary>
    public QuorumCheck? QuorumCheck { get; init; }

    /// <summary>The progress of a new voter; null unless it is catching up.</summary>
    public CatchUp? CatchUp { get; set; }

    /// <summary>The time at which the server was first found to be caught up; null until then.</summary>
    public TimeSpan? CaughtUpSince { get; set; }

    /// <summary>The reason why the promotion of a caught-up server is delayed; otherwise null.</summary>
    public string? DelayReason { get; set; }

    /// <summary>The progress of checking that the server can deserialize the types in the log.</summary>
    public CheckedTypes? Types { get; set; }
}

/// <summary>A check that a majority of the voters that remain after a change still follows the leader.</summary>
/// <param name="Voters">The remaining voters.</param>
/// <param name="StartedAt">The time of the request. Responses to earlier heartbeats do not count.</param>
internal sealed record QuorumCheck(ImmutableArray<ServerId> Voters, TimeSpan StartedAt);

/// <summary>The leader's progress in checking that a server can deserialize the types in the log.</summary>
/// <param name="Digest">The digest of the capabilities that the server announced.</param>
/// <param name="UpTo">The index of the last entry checked.</param>
/// <param name="MissingType">The type that the server cannot deserialize; null if none has been found.</param>
internal sealed record CheckedTypes(ulong Digest, long UpTo, string? MissingType);
