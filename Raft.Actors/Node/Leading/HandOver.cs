using Raft.Actors.Elections;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.State;

namespace Raft.Actors.Node.Leading;

/// <summary>
/// A hand-over of leadership to another server (dissertation 3.10), from its start until the client knows how it ended.
/// It outlives the leadership: the next leader is known only afterwards.
/// </summary>
internal sealed class HandOver(NodeState state, Outbox outbox)
{
    private LeadershipTransfer? _current;

    /// <summary>Whether this leader takes nothing new because another is about to lead.</summary>
    public bool IsUnderWay => state.Role == RaftRole.Leader && _current?.Term == state.Term;

    /// <summary>Whether the node stops once another server leads.</summary>
    public bool ShutsDownNext { get; private set; }

    /// <summary>The server that is about to lead.</summary>
    public ServerId Successor => _current?.To ?? default;

    /// <summary>Whether a hand-over has begun whose end no client knows yet.</summary>
    public bool IsOpen => _current is not null;

    /// <summary>The answer to clients that bring new work meanwhile.</summary>
    public RaftFailure RefusalOfNewWork() =>
        ShutsDownNext ? new ShuttingDown(Outcome.NotDone) : new LeadershipTransferInProgress();

    /// <summary>The node is about to stop. False where it was told so before.</summary>
    public bool TryBeginShutdown() => !ShutsDownNext && (ShutsDownNext = true);

    /// <summary>Leadership of this term is about to go to another server.</summary>
    public void Begin(ServerId to, IActorRef? client)
    {
        // One of an earlier term is still open where this server was elected again.
        OnTimeout();
        _current = new LeadershipTransfer(to, client, state.Term);
        outbox.Timers.StartSingleTimer(NodeTick.Transfer, NodeTick.Transfer, state.Settings.ElectionTimeout);
    }

    /// <summary>The successor is told to call for an election: it may come to lead at any time from now on.</summary>
    public void OnSuccessorTold() => _current!.IsTold = true;

    /// <summary>Tells the client as soon as another leader is known.</summary>
    public void EndIfSucceeded()
    {
        if (_current is { } current && state.Role != RaftRole.Leader && !state.Leader.Id.IsNone && state.Term > current.Term)
        {
            End(new LeadershipTransferred(state.Leader.Id, state.Term));
        }
    }

    /// <summary>It takes too long.</summary>
    public void OnTimeout()
    {
        if (_current is { } current)
        {
            var reason = current.IsTold
                ? $"{current.To} was not elected in time"
                : $"{current.To} was not brought up to date in time";
            End(new LeadershipTransferFailed(reason, current.IsTold ? Outcome.Unknown : Outcome.NotDone));
        }
    }

    /// <summary>Tells the client how it ended.</summary>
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
