using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Replica.Workers;

namespace Raft.Actors.StateMachine.Querying;

/// <summary>A query that waits for the state machine.</summary>
/// <param name="Request">The query.</param>
/// <param name="Group">The group's identity at its arrival.</param>
/// <param name="ReadIndex">The applied index at its arrival. Any later state is as good, and any earlier one stale.</param>
internal readonly record struct QueuedQuery(ClientQuery Request, GroupIdentity Group, long ReadIndex)
{
    /// <summary>Returns why the state cannot serve the query; null if it can.</summary>
    public RaftFailure? FindObstacle(StateCondition condition, AppliedState state, IActorRef self)
    {
        if (condition.IsUnavailable || state.LastApplied < ReadIndex)
        {
            return new Unavailable(condition.Isolation?.Reason ?? "it is waiting for its state to be restored");
        }

        return condition.Fault is null ? null : QueryRunner.ToQueryFailure(condition.Fault.Cause, self);
    }

    /// <summary>Returns the response from the present state, but for its result.</summary>
    public ReadResult CreateResponse(AppliedState state) => new(state.LastApplied, null)
    {
        Staleness = Request.Staleness,
        RevisionOffset = state.Sessions.RevisionOffset,
        Source = new ChangeSource(Group),
    };
}

/// <summary>
/// The queries that wait for the state machine, served round-robin by process and type. A burst of reports thus delays a lookup
/// by one report, and not by all of them.
/// </summary>
internal sealed class QueryQueue
{
    private readonly Dictionary<Flow, Queue<QueuedQuery>> _flows = [];
    private readonly Queue<Flow> _order = new();

    public int Count { get; private set; }

    public void Enqueue(QueuedQuery query, string? typeName)
    {
        var flow = new Flow(QueryBacklog.ProcessOf(query.Request.Client), typeName);
        if (!_flows.TryGetValue(flow, out var queries))
        {
            queries = new Queue<QueuedQuery>();
            _flows.Add(flow, queries);
            _order.Enqueue(flow);
        }

        queries.Enqueue(query);
        Count++;
    }

    /// <summary>
    /// Removes the next query. An expired query costs no work, so the next one is then of the same process and type, if one
    /// waits.
    /// </summary>
    public QueuedQuery Dequeue(TimeSpan now)
    {
        var queries = _flows[_order.Peek()];
        var query = queries.Dequeue();
        Count--;
        if (queries.Count == 0)
        {
            _flows.Remove(_order.Dequeue());
        }
        else if (query.Request.Deadline >= now)
        {
            _order.Enqueue(_order.Dequeue());
        }

        return query;
    }

    /// <summary>Returns when the oldest query of each process reached the node.</summary>
    public Dictionary<Address, TimeSpan> FindOldest()
    {
        var oldest = new Dictionary<Address, TimeSpan>();
        foreach (var (flow, queries) in _flows)
        {
            var since = queries.Peek().Request.Since;
            if (since < oldest.GetValueOrDefault(flow.Process, TimeSpan.MaxValue))
            {
                oldest[flow.Process] = since;
            }
        }

        return oldest;
    }

    private readonly record struct Flow(Address Process, string? TypeName);
}
