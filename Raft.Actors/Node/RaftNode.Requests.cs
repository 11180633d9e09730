namespace Raft.Actors.Node;

/// <summary>Client request handling. Every request gets exactly one response.</summary>
internal sealed partial class RaftNode
{
    /// <summary>
    /// Handles the requests that any server can serve. Requests that need the leader are forwarded or rejected.
    /// </summary>
    private void OnRequest(IRaftRequest request)
    {
        switch (request)
        {
            case GetStatus { MayBeForwarded: true } or GetLeader { MayBeForwarded: true } when _leader is null:
                ForwardOrRefuse(request);
                break;
            case GetStatus:
                _links.ProbeIfDue();
                _output.Reply(Status());
                break;
            case TakeSnapshot:
                _snapshots.OnTakeSnapshot();
                break;
            case var _ when _services.TryHandle(request):
                break;
            case GetLeader:
                var leader = new LeaderInfo(_state.Term, _state.Leader.Id, _state.LeaderAddress);
                _output.Reply(leader with { Contract = _machine.Profile.Contract });
                break;
            case Bootstrap bootstrap:
                _bootstrapper.OnBootstrap(bootstrap);
                break;
            case DiscoveryVoteRequest voteRequest:
                _bootstrapper.OnDiscoveryVoteRequest(voteRequest);
                break;
            case DescribeServer:
                _output.Reply(new InvalidRequest("DescribeServer must be sent to /user/raft-{group}-discovery"));
                break;
            case GetConfiguration:
                _output.Reply(_services.ConfigurationInfo);
                break;
            case Read read when RequestRules.Of(read).ServedBy == ServedBy.AnyServer:
                _followerReads.OnRead(read);
                break;
            case Read read when _followerReads.TryServeDefault(read):
                break;
            case CancelRead cancel:
                _machine.Shared.Queries.Cancel(cancel.Id);
                _forwarder.Cancel(cancel.Id);
                break;
            case ReadChanges { From: 0 }:
                OnWatchFromNow();
                break;
            case UnreadableRequest unreadable:
                _peerValidator.LogUnreadable(unreadable);
                Refuse(unreadable);
                break;
            case Shutdown { IsRemote: true }:
                _output.Reply(RaftSupervisor.RefusedShutdown);
                break;
            case Shutdown:
                OnShutdown();
                break;
            default:
                ForwardOrRefuse(request);
                break;
        }
    }

    private void ForwardOrRefuse(IRaftRequest request)
    {
        if (!_forwarder.TryForward(request))
        {
            Refuse(request);
        }
    }

    /// <summary>Refuses a request that names another group, and returns whether it has.</summary>
    private bool TryRefuseForOtherGroup(object message)
    {
        if (message is not GroupBoundRequest { Group.IsNone: false } request)
        {
            return false;
        }

        if (request.RefusalBy(_state.Identity.Group) is { } refusal)
        {
            _output.Reply(refusal);
            return true;
        }

        // An empty server may yet join any group. It only says that it is empty, because a read could wait until it has joined.
        if (_state.Identity.Group.IsNone && request is not (GetStatus or GetLeader or GetConfiguration))
        {
            Refuse(request);
            return true;
        }

        return false;
    }

    /// <summary>Resolves the start index for a watcher that wants only future changes.</summary>
    private void OnWatchFromNow()
    {
        var read = new PendingRead(null, Sender, _state.Now, _state.Now + _state.Settings.Reads.Timeout) { IsWatchStart = true };
        if (_leader is { } leader)
        {
            leader.Reads.EnqueueForConfirmation(read);
        }
        else
        {
            _followerReads.OnWatchFromNow(read);
        }
    }

    private void Refuse(IRaftRequest request)
    {
        var isNonMember = !_state.Configuration.IsEmpty && !_state.Configuration.Contains(_state.Self);
        RaftFailure refusal = request switch
        {
            // Only the leader knows whether a deploy is under way, after which a retry may succeed.
            UnreadableRequest { IsCommand: true } command when _services.Leader?.Types.HasFollowerWithOtherTypes() == true =>
                new CommandNotSupported($"server {_state.Self}, the leader, may need an upgrade: it {command.Reason}"),
            UnreadableRequest unreadable when _leader is not null || !unreadable.IsCommand =>
                new InvalidRequest($"{unreadable.Reason} (on server {_state.Self})"),
            _ when _state.Leader.Id.IsNone && isNonMember => new Unavailable(
                $"server {_state.Self} is not in the group's configuration at index {_state.Configurations.LatestIndex}: it "
                + "was removed, or has not been added yet"),
            _ => new NotLeader(_state.Leader.Id, _state.LeaderAddress),
        };
        _output.Reply(refusal);
    }

    /// <summary>Rejects every waiting request that has not been appended to the log.</summary>
    private void RefuseWaiting(RaftFailure reason)
    {
        _leader?.Reads.RefuseAll(reason);
        _services.Leader?.Drain.RefuseHeld(reason);
        _followerReads.RefuseAll(reason);
        _services.Restores.RefuseAll(reason);
        foreach (var client in _proposals.TakeWaiting())
        {
            _output.Tell(client, reason);
        }
    }

    private RaftStatus Status() => _services.Status with
    {
        OwnQueryWait = _state.Now - _machine.Shared.Queries.FindOldest(_output.Sender),
    };
}
