using Akka.Event;

namespace Raft.Actors.Protocol;

/// <summary>From a client: nobody waits for a read any more. It is a hint, and only that read gets a response.</summary>
/// <param name="Id">See <see cref="Read.Id"/>.</param>
internal sealed record CancelRead(long Id) : IRaftRequest, IDeadLetterSuppression;

/// <summary>A request that is waiting for leadership to be confirmed.</summary>
/// <param name="Query">The query; null if a client or another server requested only the confirmation.</param>
/// <param name="Client">The actor that receives the response.</param>
/// <param name="Since">The arrival time.</param>
/// <param name="Deadline">The time at which the request times out.</param>
internal sealed record PendingRead(object? Query, IActorRef Client, TimeSpan Since, TimeSpan Deadline)
{
    /// <summary>The retry delay suggested to a client whose read was rejected because too many are pending.</summary>
    public static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(50);

    /// <summary>The client's request, if it is a query.</summary>
    public Read? Origin { get; init; }

    /// <summary>The maximum staleness of the result; null if the read must be linearizable.</summary>
    public TimeSpan? MaxStaleness { get; init; }

    /// <summary>
    /// Whether the request asks for the index at which a new watch starts: after all previously committed entries.
    /// </summary>
    public bool IsWatchStart { get; init; }

    /// <summary>The read index request of a server that serves reads itself; null for a client's request.</summary>
    public RequestReadIndex? ReadIndexRequest { get; init; }

    /// <summary>Creates a pending read for a client's query.</summary>
    /// <param name="read">The read request.</param>
    /// <param name="client">The actor that receives the response.</param>
    /// <param name="now">The current time.</param>
    /// <param name="settings">
    /// The default timeout and staleness bound. The default timeout is also the maximum that a request may ask for.
    /// </param>
    public static PendingRead Of(Read read, IActorRef client, TimeSpan now, ReadSettings settings)
    {
        var timeout = read.Timeout is { } requested && requested < settings.Timeout ? requested : settings.Timeout;
        return new PendingRead(read.Query, client, now, now + timeout)
        {
            Origin = read,
            MaxStaleness = read.Consistency == ReadConsistency.Bounded ? read.MaxStaleness ?? settings.MaxStaleness : null,
        };
    }
}
