using Raft.Actors.Elections;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.State;

namespace Raft.Actors.Node.Leading;

/// <summary>
/// Tracks a leadership transfer (dissertation 3.10) from its start until the client has the result. It outlives the leader
/// role, because the next leader is known only after this server has stepped down.
/// </summary>
internal sealed class HandOver(NodeState state, Outbox outbox)
{
    private LeadershipTransfer? _current;

    /// <summary>Whether this server is the leader and rejects new work because it is transferring leadership.</summary>
    public bool IsUnderWay => state.Role == RaftRole.Leader && _current?.Term == state.Term;

    /// <summary>Whether the node shuts down when the transfer ends.</summary>
    public bool ShutsDownNext { get; private set; }

    /// <summary>The target of the transfer.</summary>
    public ServerId Successor => _current?.To ?? default;

    /// <summary>Whether a transfer has started and its result has not been reported yet.</summary>
    public bool IsOpen => _current is not null;

    /// <summary>Returns the failure for requests that arrive during the transfer.</summary>
    public RaftFailure RefusalOfNewWork() =>
        ShutsDownNext ? new ShuttingDown(Outcome.NotDone) : new LeadershipTransferInProgress();

    /// <summary>Records that the node is shutting down. Returns false if a shutdown was already requested.</summary>
    public bool TryBeginShutdown() => !ShutsDownNext && (ShutsDownNext = true);

    /// <summary>Starts tracking a transfer of this term's leadership, and starts its timeout.</summary>
    public void Begin(ServerId to, IActorRef? client)
    {
        // If this server was re-elected, a transfer from an earlier term may still be pending.
        OnTimeout();
        _current = new LeadershipTransfer(to, client, state.Term);
        outbox.Timers.StartSingleTimer(NodeTick.Transfer, NodeTick.Transfer, state.Settings.ElectionTimeout);
    }

    /// <summary>
    /// Records that <see cref="TimeoutNow"/> was sent. From now on the target may become the leader at any time.
    /// </summary>
    public void OnSuccessorTold() => _current!.IsTold = true;

    /// <summary>Completes the transfer as soon as the leader of a later term is known.</summary>
    public void EndIfSucceeded()
    {
        if (_current is { } current && state.Role != RaftRole.Leader && !state.Leader.Id.IsNone && state.Term > current.Term)
        {
            End(new LeadershipTransferred(state.Leader.Id, state.Term));
        }
    }

    /// <summary>Fails the pending transfer because it has timed out.</summary>
    public void OnTimeout()
    {
        if (_current is { } current)
        {
            var reason = current.IsTold
                ? $"{current.To} was not elected in time"
                : $"{current.To} did not catch up in time";
            End(new LeadershipTransferFailed(reason, current.IsTold ? Outcome.Unknown : Outcome.NotDone));
        }
    }

    /// <summary>Ends the transfer and sends the result to the client.</summary>
    public void End(object answer)
    {
        if (_current?.Client is { } client)
        {
            outbox.Tell(client, answer);
        }

        _current = null;
        outbox.Timers.Cancel(NodeTick.Transfer);
    }
}
