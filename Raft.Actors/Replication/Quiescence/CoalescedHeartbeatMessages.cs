namespace Raft.Actors.Replication.Quiescence;

/// <summary>
/// Registers a quiescence token with the process's coalesced heartbeat actor. The actor includes the token in its heartbeats,
/// and notifies the node when the remote process stops renewing it.
/// </summary>
/// <param name="Token">The token that identifies this quiescent period.</param>
/// <param name="Process">The address of the peer's process.</param>
/// <param name="Header">The header for messages to that peer.</param>
/// <param name="Interval">The interval at which to send coalesced heartbeats.</param>
/// <param name="Timeout">The time after which the token expires if the remote process has not renewed it.</param>
internal sealed record RegisterQuiescence(ulong Token, Address Process, PeerHeader Header, TimeSpan Interval, TimeSpan Timeout);

/// <summary>Unregisters all quiescence tokens of the sending node, because it has woken.</summary>
internal sealed record UnregisterQuiescence
{
    public static readonly UnregisterQuiescence Instance = new();
}

/// <summary>Notifies a node that the remote process no longer renews one of its quiescence tokens.</summary>
/// <param name="Token">The expired token.</param>
/// <param name="RenewedAt">The time of the last renewal, or of the registration if there was none.</param>
internal sealed record QuiescenceExpired(ulong Token, TimeSpan RenewedAt);
