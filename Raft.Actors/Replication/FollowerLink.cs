namespace Raft.Actors.Replication;

/// <summary>One leader's connection to one follower in one term: what its replicator and its heartbeat have in common.</summary>
/// <param name="Group">The group.</param>
/// <param name="Leader">The leader.</param>
/// <param name="Follower">The follower.</param>
/// <param name="Term">The leader's term.</param>
/// <param name="Peer">The follower's node, or whatever carries messages to it.</param>
internal sealed record FollowerLink(string Group, ServerId Leader, ServerId Follower, long Term, IActorRef Peer)
{
    /// <summary>The header of everything the leader sends to the follower in this term.</summary>
    public PeerHeader Header { get; private init; } = new(ProtocolVersion.Current, Group, Leader, Follower, Term);

    /// <summary>How fast the follower gets what it lacks when the link is made; 0: as fast as it takes it.</summary>
    public long CatchUpBytesPerSecond { get; init; }

    /// <summary>Which group and which journals are meant.</summary>
    public PeerIdentity? Identity
    {
        get => Header.Identity;
        init => Header = Header with { Identity = value };
    }

    /// <summary>
    /// Whether a message is an answer of this follower to this leader. A follower that is being filled up may not know its
    /// group yet. A map's server that version 0.1.0 let into an ordinary group follows, and must not count.
    /// </summary>
    public bool IsAnswer(PeerHeader header) =>
        ProtocolVersion.IsSupported(header.Version) && header.Group == Group && header.From == Follower && header.To == Leader
        && (header.Identity is not { Kind: not GroupKind.Ordinary and var kind } || kind == Identity?.Kind)
        && Identity?.RunsAnotherStateMachineThan(header.Identity) != true
        && (Identity is not { Group: { IsNone: false } own }
            || header.Identity is not { Group: { IsNone: false } theirs }
            || own == theirs);

    /// <summary>
    /// Whether an answer is of this leader's term. If it is of a later one, the leader's node is told: it has to step down.
    /// </summary>
    public bool IsOfTerm(PeerHeader answer, IActorRef node)
    {
        if (answer.Term > Term)
        {
            node.Tell(new LaterTermSeen(Follower, answer.Term));
        }

        return answer.Term == Term;
    }
}
