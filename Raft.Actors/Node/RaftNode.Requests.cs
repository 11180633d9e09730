using Akka.Event;
using Raft.Actors.Applying;
using Raft.Actors.Durable;
using Raft.Actors.Node.Machine;
using Raft.Actors.Replication;

namespace Raft.Actors.Node;

/// <summary>The requests of clients. Every request gets one answer.</summary>
internal sealed partial class RaftNode
{
    /// <summary>Answers the requests that any server can answer. A leader's are passed on or refused.</summary>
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
                _outbox.Reply(new InvalidRequest("DescribeServer is for /user/raft-{group}-discovery"));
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

    /// <summary>Somebody watches what changes from now on, and asks from which index on that is.</summary>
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
                $"server {_state.Self} is not in the group's configuration of entry {_state.Configurations.LatestIndex}: "
                + "it was removed, or is not added yet"),
            _ => new NotLeader(_state.Leader.Id, _state.LeaderAddress),
        };
        _outbox.Reply(refusal);
    }

    /// <summary>Refuses every request that waits here and is in no log.</summary>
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

    /// <summary>A node that stays up without a state lets nobody wait: nobody knows how long this takes.</summary>
    private void OnFault(StateMachineFault fault)
    {
        _faults.OnFault(fault);
        if (_machine.StoppedInWords is { } stopped)
        {
            RefuseWaiting(new Unavailable(stopped));
        }
    }

    /// <summary>Only a leader can give this server a state, so it must not be the leader itself.</summary>
    private void OnOverruled(StateOverruled overruled)
    {
        _logger.Error(
            "{0} gives up its state on disk and waits for the leader's: {1} (docs/durable-state.md, Failures)",
            PersistenceId, overruled.Reason);
        _machine.Lack();
        if (_state.Role != RaftRole.Follower)
        {
            StepDownTo(_state.Term);
        }
    }

    private RaftStatus Status() => _reports.Status(_leader);
}
