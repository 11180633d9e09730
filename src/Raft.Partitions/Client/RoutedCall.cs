namespace Raft.Partitions.Client;

/// <summary>A request for one hash slot that the router has not responded to yet.</summary>
/// <param name="Slot">The hash slot.</param>
/// <param name="Request">The request, in its slot's envelope.</param>
/// <param name="ReplyTo">The recipient of the response.</param>
/// <param name="StartedAt">When the router received the request.</param>
/// <param name="Deadline">When the request times out.</param>
internal sealed record RoutedCall(int Slot, ClientRequest Request, IActorRef ReplyTo, TimeSpan StartedAt, TimeSpan Deadline)
{
    /// <summary>The request's position in the router's order of arrival, from 1.</summary>
    public long Number { get; init; }

    /// <summary>How often a partition has responded that it does not serve the slot.</summary>
    public int Refusals { get; init; }

    /// <summary>The session of each partition whose refusal was a <see cref="RetryApplied"/>.</summary>
    public ImmutableDictionary<int, long> RetriedSessions { get; init; } = [];

    /// <summary>The map's <see cref="PartitionMap.LastRecovery"/> when the router received the request.</summary>
    public long LastRecovery { get; init; }

    /// <summary>Whether the refusals leave open that another attempt takes effect.</summary>
    public bool MayBeApplied => !RetriedSessions.IsEmpty || (Refusals > 0 && Request.IsIdempotent);

    /// <summary>The caller's original request if it polls for changes; otherwise null.</summary>
    public ReadChanges? Watch { get; init; }

    /// <inheritdoc cref="ClientRequest.Poll"/>
    public WatchPoll? Poll { get; init; }

    /// <summary>Whether the request is a command that must keep its position among the slot's commands.</summary>
    public bool IsOrdered => Request is { Request: Apply, IsIdempotent: false };
}
