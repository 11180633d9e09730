using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Elections;
using Raft.Actors.Node.Consensus.Proposals;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Replication;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node.Consensus.Leader;

/// <summary>The leader's components, their messages and their periodic work. Raft's rules are in LeaderRole.cs.</summary>
internal sealed partial class LeaderRole
{
    private readonly NodeState _state;
    private readonly NodeOutput _output;
    private readonly ProposalQueue _proposals;
    private readonly LeadershipTransferTracker _leadershipTransfer;
    private readonly StateMachineProxy _machine;
    private readonly LeaderState _leadership;
    private readonly SuffrageReconciler _suffrage;
    private readonly ForwardedCommands _forwarded;
    private readonly IRequestPolicy _requestPolicy;
    private readonly IMemberPolicy _memberPolicy;

    /// <summary>
    /// Creates the role for a newly elected leader. The next log entry will be the first of the leader's term.
    /// </summary>
    public LeaderRole(
        NodeComponents node, LeaderState leadership, Followers followers, ConfigurationChanges changes,
        IRequestPolicy requestPolicy, IMemberPolicy memberPolicy)
    {
        var state = _state = node.State;
        var output = _output = node.Output;
        _proposals = node.Proposals;
        _leadershipTransfer = node.LeadershipTransfer;
        _machine = node.Machine;
        _leadership = leadership;
        _requestPolicy = requestPolicy;
        _memberPolicy = memberPolicy;
        _forwarded = new ForwardedCommands(state.Term);
        _lastTick = state.Now;
        Followers = followers;
        Changes = changes;
        var queries = new QueryDispatcher(state, output, _machine.Shared.Queries);
        Reads = new LeaderReads(state, output, leadership, followers, _leadershipTransfer, queries, requestPolicy);
        Admission = new AdmissionController(state, output, leadership, _proposals, node.Snapshots, requestPolicy);
        _suffrage = new SuffrageReconciler(state, output, followers, changes);
        TransferInitiator = new LeadershipTransferInitiator(
            state, output, _machine, leadership, followers, _leadershipTransfer, _proposals, memberPolicy);
        SnapshotTransfers = new SnapshotTransfers(
            state, output, memberPolicy, leadership, followers, node.Retained, node.Snapshots, node.Compaction,
            node.Observations);
    }

    /// <summary>The followers and their replication state.</summary>
    public Followers Followers { get; }

    /// <summary>Admission control for proposals.</summary>
    public AdmissionController Admission { get; }

    /// <summary>Drives a leadership transfer.</summary>
    public LeadershipTransferInitiator TransferInitiator { get; }

    /// <summary>The snapshot transfers to followers.</summary>
    public SnapshotTransfers SnapshotTransfers { get; }

    /// <summary>The component that serves reads on the leader.</summary>
    public LeaderReads Reads { get; }

    /// <summary>The component that validates and appends membership changes.</summary>
    public ConfigurationChanges Changes { get; }

    /// <summary>Passes a message to its component. Returns false if it is for none of the leader's.</summary>
    public bool DispatchToComponents(object message)
    {
        switch (message)
        {
            case RequestReadIndex request:
                Reads.OnRequestReadIndex(request);
                return true;
            case FollowerFinished finished:
                Followers.ReleaseRemoved(finished.Follower);
                return true;
            case FollowerReturned returned:
                Followers.OnReturned(returned);
                return true;
            case SnapshotTransferProgress progress:
                SnapshotTransfers.OnProgress(progress);
                return true;
            case ServerProbed probed:
                Changes.OnServerProbed(probed);
                return true;
            case NodeTick.EnqueueDeadline:
                Admission.OnDeadline();
                return true;
            default:
                return false;
        }
    }

    /// <summary>Refuses a forwarded command that a later one has overtaken, and returns whether it has.</summary>
    public bool TryRefuseOvertaken(ForwardedRequest forwarded)
    {
        if (_forwarded.OnArrived(forwarded) is not { } overtaken)
        {
            return false;
        }

        Admission.Refuse(_output.Sender, overtaken);
        return true;
    }

    /// <summary>Applies reloaded settings, which may change the heartbeat interval.</summary>
    public void OnSettingsChanged()
    {
        _leadership.StartTimer(_output.Timers);
        Followers.SetHeartbeatInterval();
    }

    private void RunPeriodicWork()
    {
        Reads.FailExpired();
        MaintainMembership();
        TransferInitiator.OnTick();
    }

    private void MaintainMembership()
    {
        if (!_leadershipTransfer.IsInProgress && Changes.BlockedReason is null)
        {
            _suffrage.OnTick();
        }

        if (!_leadershipTransfer.IsInProgress && Changes.BlockedReason is null && _memberPolicy.NextConfiguration() is { } next)
        {
            Changes.Append(next);
        }

        if (!_leadershipTransfer.IsInProgress && Changes.BlockedReason is null)
        {
            Changes.UpdateMetadata();
        }

        Followers.ReleaseExpiredRemovals();
    }
}
