using Akka.Event;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Elections;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services.Health;
using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.Node.Services.Transactions;

/// <summary>
/// Delays a planned end of the leadership until the running deliveries have finished, so that the next leader repeats none. The
/// leader keeps serving meanwhile, because a handler may need it to record its result.
/// </summary>
internal sealed class EffectDrain(
    NodeState state, NodeOutput output, StateMachineProxy machine, LocalHealth health,
    LeadershipTransferTracker leadershipTransfer)
{
    private const int MaxHeldRequests = 16;

    private readonly List<(IRaftRequest Request, IActorRef Client)> _held = [];
    private DrainEffects? _current;
    private TimeSpan? _finishedAt;

    /// <summary>Returns whether the leadership may end now. If not, the drain has begun.</summary>
    public bool TryFinish()
    {
        if (!machine.Profile.HasTransactions || _finishedAt is not null)
        {
            return true;
        }

        if (_current is null)
        {
            _current = new DrainEffects(state.Term, state.Now);
            output.TellStateMachine(_current);
        }

        return false;
    }

    /// <summary>Holds a request that would end the leadership, and returns whether it has.</summary>
    public bool TryHold(IRaftRequest request)
    {
        if (!EndsLeadership(request) || _held.Count >= MaxHeldRequests || TryFinish())
        {
            return false;
        }

        _held.Add((request, output.Sender));
        return true;
    }

    public void OnDrained(DrainEffects drained)
    {
        if (drained == _current)
        {
            Finish();
        }
    }

    public void OnTick()
    {
        if (_current is null)
        {
            return;
        }

        var timeout = machine.Profile.Layer!.GetDrainTimeout(state.Settings);
        var isBlocked = health.StateMachine.IsBlockedAlone(state.Settings.MaxLag);
        if (_finishedAt is null && (state.Now - _current.StartedAt >= timeout || isBlocked))
        {
            output.Logger.Warning(
                "{Server} stopped waiting for its outbox handlers (raft.outbox.drain-timeout); their messages may be repeated",
                state.Name);
            Finish();
        }
        else if (state.Now - _finishedAt > state.Settings.ElectionTimeout && !leadershipTransfer.IsInProgress && state.IsVoter)
        {
            // The request was refused, or the transfer has failed.
            _current = null;
            _finishedAt = null;
            output.TellStateMachine(new ResumeEffects());
        }
    }

    /// <summary>Passes the held requests to the node again, in whichever role it has by then.</summary>
    public void Finish()
    {
        _finishedAt ??= state.Now;
        _held.ForEach(held => output.Self.Tell(held.Request, held.Client));
        _held.Clear();
    }

    /// <summary>Rejects the held requests, except for a shutdown, which completes when the node stops.</summary>
    public void RefuseHeld(RaftFailure reason)
    {
        _held.FindAll(static held => held.Request is not Shutdown).ForEach(held => output.Tell(held.Client, reason));
        _held.RemoveAll(static held => held.Request is not Shutdown);
    }

    private bool EndsLeadership(IRaftRequest request) => request switch
    {
        TransferLeadership transfer => transfer.To != state.Self,
        RemoveServer or DemoteVoter => ((MembershipRequest)request).Server == state.Self,
        _ => request is Shutdown,
    };
}
