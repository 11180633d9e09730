using Raft.Actors.Common.Dispatch;
using Raft.Actors.StateMachine.Querying;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Replica.Workers;

namespace Raft.Tables.Queries;

/// <summary>A typed query from its arrival to its response. It may need several runs.</summary>
/// <param name="queued">The request.</param>
/// <param name="queue">The queue of its type.</param>
/// <param name="backlog">Counts it until it has its response.</param>
internal sealed class PendingQuery(QueuedQuery queued, QueryTypeQueue queue, QueryBacklog backlog)
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromMinutes(1);

    private readonly bool _wasOpen = queued.Request.Client is IResponseRef { IsOpen: true };
    private bool _hasResponse;

    public QueuedQuery Queued => queued;

    public ClientQuery Request => queued.Request;

    /// <summary>The application's query, not yet decoded.</summary>
    public object Payload => Request.Query!;

    public QueryTypeQueue Queue => queue;

    public Address Process { get; } = QueryBacklog.ProcessOf(queued.Request.Client);

    /// <summary>Whether it was found to read many rows. From then on, only its own timeout limits its wait.</summary>
    public bool IsLong { get; set; }

    public TimeSpan Timeout => Request.Origin?.Timeout ?? DefaultTimeout;

    public bool HasResponse => Volatile.Read(ref _hasResponse);

    private bool HasCallerGone => Request.Client switch
    {
        IResponseRef client => _wasOpen && !client.IsOpen,
        ActorRefWithCell actor => actor.Underlying.IsTerminated,
        _ => false,
    };

    /// <summary>Returns the response if its time is up; otherwise null.</summary>
    public ReadTimedOut? FindTimeout(TimeSpan now, bool isRunning)
    {
        var age = now - Request.Since;
        var isOver = isRunning || IsLong ? age > Timeout : now > Request.Deadline;
        return isOver ? new ReadTimedOut(age) : null;
    }

    /// <summary>Returns the response if nobody waits any more; otherwise null. A client that only reconnects retries.</summary>
    public Unavailable? FindCancellation() =>
        HasCallerGone || (Request.Origin is { Id: not 0 } read && backlog.IsCancelled(read.Id))
            ? new Unavailable("it has ended the query, whose caller was gone")
            : null;

    /// <summary>Sends a response, unless the query has had one. Any thread may call this.</summary>
    public void Respond(IRaftReply response, IActorRef sender)
    {
        if (!Interlocked.Exchange(ref _hasResponse, true))
        {
            backlog.Remove();
            Request.Client.Tell(response, sender);
        }
    }
}
