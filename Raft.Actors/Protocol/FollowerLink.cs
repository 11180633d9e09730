using Akka.Event;

namespace Raft.Actors.Protocol;

/// <summary>The link from a leader to one follower in one term, shared by the replicator and heartbeat actors.</summary>
/// <param name="Group">The name of the group.</param>
/// <param name="Leader">The leader.</param>
/// <param name="Follower">The follower.</param>
/// <param name="Term">The leader's term.</param>
/// <param name="Peer">The follower's node, or an actor that relays messages to it.</param>
internal sealed record FollowerLink(string Group, ServerId Leader, ServerId Follower, long Term, IActorRef Peer)
{
    /// <summary>The header of everything the leader sends to the follower in this term.</summary>
    public PeerHeader Header { get; private init; } = new(ProtocolVersion.Current, Group, Leader, Follower, Term);

    /// <summary>The address of the follower's actor system; null if the peer is not reached through one.</summary>
    public string? Address { get; init; }

    /// <summary>Whether the leader serves lease reads.</summary>
    public bool ClaimsLease { get; init; }

    /// <summary>The identities of the group and of both servers' journals.</summary>
    public PeerIdentity Identity
    {
        get => Header.Identity;
        init => Header = Header with { Identity = value };
    }

    /// <summary>
    /// Returns whether a message is a response from this follower to this leader. A follower that is catching up may not have
    /// the group's identity yet. Responses from a different kind of group or state machine are rejected.
    /// </summary>
    public bool IsResponseFromFollower(PeerHeader header) =>
        ProtocolVersion.IsSupported(header.Version) && header.Group == Group && header.From == Follower && header.To == Leader
        && !Identity.HasDifferentStateMachineThan(header.Identity)
        && (Identity.Group.IsNone || header.Identity.Group.IsNone || Identity.Group == header.Identity.Group);

    /// <summary>
    /// Returns whether a response is from the leader's term. If its term is higher, notifies the leader's node so that it
    /// steps down.
    /// </summary>
    public bool IsCurrentOrReportLaterTerm(PeerHeader response, IActorRef node)
    {
        if (response.Term > Term)
        {
            node.Tell(new LaterTermSeen(Follower, response.Term));
        }

        return response.Term == Term;
    }
}

/// <summary>Reports to the node that a follower's response carries a higher term.</summary>
internal sealed record LaterTermSeen(ServerId Follower, long Term);

/// <summary>
/// Requests that the leader's on-disk state be streamed to a follower. The snapshot sender that is transferring a checkpoint
/// sends this message to the node, which forwards it to the state machine.
/// </summary>
/// <param name="Link">The link to the follower.</param>
/// <param name="Request">The follower's request.</param>
/// <param name="Transfer">The snapshot sender. The stream ends when that actor stops.</param>
internal sealed record SendState(FollowerLink Link, StateTransferRequest Request, IActorRef Transfer) : IFollowerReport
{
    /// <inheritdoc />
    public long Term => Link.Term;

    /// <summary>Whether this repeats an earlier request only to keep its stream open, because the follower is busy.</summary>
    public bool IsKeepAlive { get; init; }
}

/// <summary>Responds to a <see cref="SendState"/> whose stream has ended, or could not begin.</summary>
internal sealed record StateStreamEnded(long Stream) : IDeadLetterSuppression;
