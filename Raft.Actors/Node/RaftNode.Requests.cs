using Akka.Event;
using Raft.Actors.Applying;
using Raft.Actors.Durable;
using Raft.Actors.Node.Machine;
using Raft.Actors.Replication;

namespace Raft.Actors.Node;

/// <summary>Client request handling. Every request gets exactly one response.</summary>
internal sealed partial class RaftNode
{
    /// <summary>
    /// Handles the requests that any server can serve. Requests that need the leader are forwarded or rejected.
    /// </summary>
    private void OnRequest(IRaftRequest request)
    {
        if (Carriage.WhyNot(_state, _machine.Codec, request) is { } unfit)
        {
            _outbox.Reply(unfit);
            return;
        }

        switch (request)
        {
            case GetStatus:
                _outbox.Reply(Status());
                break;
            case TakeSnapshot:
                _snapshots.OnTakeSnapshot();
                break;
            case ReadSnapshot read:
                _exports.Read(read);
                break;
            case GetLeader:
                _outbox.Reply(new LeaderInfo(_state.Term, _state.Leader.Id, _state.LeaderAddress));
                break;
            case Bootstrap bootstrap:
                _founding.OnBootstrap(bootstrap);
                break;
            case PledgeBootstrap pledge:
                _founding.OnPledgeBootstrap(pledge);
                break;
            case DescribeServer:
                _outbox.Reply(new InvalidRequest("DescribeServer must be sent to /user/raft-{group}-discovery"));
                break;
            case GetConfiguration:
                _outbox.Reply(_reports.ConfigurationInfo(_leader));
                break;
            case Read read when RequestRules.Of(read).Answerer == Answerer.AnyServer:
                _reading.OnRead(read);
                break;
            case ReadChanges { From: 0 }:
                OnWatchFromNow();
                break;
            case UnreadableRequest unreadable:
                _door.Refuse(unreadable);
                break;
            case Shutdown { CameOverTheWire: true }:
                _outbox.Reply(RaftSupervisor.RefusedShutdown);
                break;
            case Shutdown:
                OnShutdown();
                break;
            case var _ when !_passedOn.TryPassOn(request):
                Refuse(request);
                break;
        }
    }

    /// <summary>Resolves the start index for a watcher that wants only future changes.</summary>
    private void OnWatchFromNow()
    {
        var read = new PendingRead(null, Sender, _state.Now, _state.Now + _state.Settings.Reads.Timeout) { AsksForNow = true };
        if (_leader is { } leader)
        {
            leader.Reads.Confirm(read);
        }
        else
        {
            _reading.OnWatchFromNow(read);
        }
    }

    private void Refuse(IRaftRequest request)
    {
        var isOutside = !_state.Configuration.IsEmpty && !_state.Configuration.Contains(_state.Self);
        RaftFailure refusal = request switch
        {
            UnreadableRequest unreadable => new InvalidRequest(unreadable.Reason),
            _ when _state.Leader.Id.IsNone && isOutside => new Unavailable(
                $"server {_state.Self} is not in the group's configuration at index {_state.Configurations.LatestIndex}: it "
                + $"was removed, or has not been added yet"),
            _ => new NotLeader(_state.Leader.Id, _state.LeaderAddress),
        };
        _outbox.Reply(refusal);
    }

    /// <summary>Rejects every waiting request that has not been appended to the log.</summary>
    private void RefuseWaiting(RaftFailure reason)
    {
        _leader?.Reads.RefuseAll(reason);
        _leader?.Rest.RefuseHeld(reason);
        _reading.Refuse(reason);
        _restores.RefuseAll(reason);
        foreach (var client in _proposals.TakeWaiting())
        {
            _outbox.Tell(client, reason);
        }
    }

    /// <summary>
    /// Handles a state machine fault. If the node stays up without a state, it rejects the waiting requests, because the
    /// outage has no time bound.
    /// </summary>
    private void OnFault(StateMachineFault fault)
    {
        _faults.OnFault(fault);
        if (_machine.StoppedInWords is { } stopped)
        {
            RefuseWaiting(new Unavailable(stopped));
        }
    }

    /// <summary>
    /// Discards an on-disk state that does not match the log. Only a leader can supply a new state, so this server steps
    /// down.
    /// </summary>
    private void OnOverruled(StateOverruled overruled)
    {
        _logger.Error(
            "{Server} discarded its on-disk state and waits for the leader's: {Reason} (docs/durable-state.md, Failures)",
            PersistenceId, overruled.Reason);
        _machine.Lack();
        if (_state.Role != RaftRole.Follower)
        {
            StepDownTo(_state.Term);
        }
    }

    private RaftStatus Status() => _reports.Status(_leader);
}
