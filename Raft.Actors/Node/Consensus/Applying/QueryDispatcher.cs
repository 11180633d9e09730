using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Replica.Workers;

namespace Raft.Actors.Node.Consensus.Applying;

/// <summary>
/// Sends the queries of reads to the state machine's actor, and refuses those beyond the limits. A query sees every entry that
/// was dispatched before it, because both wait in the same mailbox.
/// </summary>
internal sealed class QueryDispatcher(NodeState state, NodeOutput output, QueryBacklog backlog)
{
    /// <summary>Runs a query after all dispatched entries have been applied.</summary>
    public void Serve(PendingRead read) => Run([ClientQuery.Of(read)]);

    /// <summary>
    /// Runs a bounded-staleness read. Returns false, and does nothing, if this server's staleness is unknown or exceeds the
    /// bound.
    /// </summary>
    public bool TryServeBounded(PendingRead read, TimeSpan? staleness)
    {
        if (staleness is not { } knownStaleness || knownStaleness > read.MaxStaleness)
        {
            return false;
        }

        Run([ClientQuery.Of(read, knownStaleness)]);
        return true;
    }

    /// <summary>
    /// Serves reads that the leader has confirmed and whose entries have been dispatched. Their queries are sent to the state
    /// machine in one batch.
    /// </summary>
    /// <param name="confirmed">The confirmed reads.</param>
    /// <param name="staleness">An upper bound on this server's staleness; null if unknown.</param>
    public void Serve(IReadOnlyList<PendingRead> confirmed, TimeSpan? staleness)
    {
        var queries = ImmutableArray.CreateBuilder<ClientQuery>(confirmed.Count);
        foreach (var read in confirmed)
        {
            switch (read)
            {
                case { ReadIndexRequest: { } request }:
                    output.Tell(
                        read.Client,
                        new ReadIndexResponse(state.HeaderTo(request.Header.From), request.Sequence, state.CommitIndex));
                    break;
                case { IsWatchStart: true }:
                    queries.Add(ClientQuery.Of(read));
                    break;
                case { Query: null }:
                    output.Tell(read.Client, new LeaderVerified(state.Term, state.CommitIndex));
                    break;
                case { MaxStaleness: null }:
                    queries.Add(ClientQuery.Of(read));
                    break;
                case { MaxStaleness: { } bound }:
                    if (!TryServeBounded(read, staleness))
                    {
                        output.Tell(read.Client, new TooStale(staleness, bound));
                    }

                    break;
            }
        }

        if (queries.Count > 0)
        {
            Run(queries.DrainToImmutable());
        }
    }

    private void Run(ImmutableArray<ClientQuery> queries)
    {
        var admitted = queries.RemoveAll(query => !TryAdmit(query));
        if (!admitted.IsEmpty)
        {
            output.TellStateMachine(new RunQueries(admitted, state.Identity.Group) { Log = state.Log.View });
        }
    }

    private bool TryAdmit(ClientQuery query)
    {
        var limits = state.Settings.Admission;
        var size = RequestRules.SizeOf(query.Query);
        if (size > limits.MaxCommandBytes)
        {
            output.Tell(query.Client, new TooLarge(size, limits.MaxCommandBytes));
            return false;
        }

        if (!limits.HasRoomForRead(backlog.Count, size))
        {
            output.Tell(query.Client, new Overloaded(backlog.Count, PendingRead.RetryAfter));
            return false;
        }

        backlog.Add();
        return true;
    }
}
