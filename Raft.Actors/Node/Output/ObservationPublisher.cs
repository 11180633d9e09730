using Raft.Actors.Node.Consensus.State;

namespace Raft.Actors.Node.Output;

/// <summary>
/// Publishes events to observers (as in hashicorp/raft) through the supervisor, which holds the subscriptions. After each
/// message it compares the node's state with the last published state, so code that changes the role or term does not have to
/// publish anything. It never changes the node's state.
/// </summary>
internal sealed class ObservationPublisher(NodeState state, NodeOutput output)
{
    private ObservedState _published = ObservedState.Unknown(state.Settings.Group, state.Self);

    private string Group => state.Settings.Group;

    /// <summary>Publishes any change of membership, leader, role or term. Called after each message.</summary>
    public void PublishChanges()
    {
        state.Metrics.OnMessageHandled(state.CommitIndex);
        if (state.Role == RaftRole.Recovering)
        {
            return;
        }

        var term = state.Term;
        var configurations = state.Configurations;
        var index = configurations.LatestIndex;
        var isCommitted = configurations.IsLatestCommitted;
        if (_published.ConfigurationIndex != index || _published.IsCommitted != isCommitted)
        {
            Publish(new MembershipChanged(Group, state.Self, index, configurations.Latest, isCommitted));
        }

        var address = state.LeaderAddress;
        if (_published.LeaderId != state.Leader.Id || (_published.LeaderAddress != address && !state.Leader.Id.IsNone))
        {
            Publish(new LeaderChanged(Group, state.Self, term, state.Leader.Id, address));
        }

        if (_published.Role != state.Role || _published.Term != term)
        {
            Publish(new RoleChanged(Group, state.Self, state.Role, term));
        }
    }

    /// <summary>Publishes an event to the observers.</summary>
    public void Publish(RaftObservation observation)
    {
        _published = _published.After(observation);
        output.Tell(output.Supervisor, observation);
    }

    /// <summary>Publishes snapshot progress to the observers.</summary>
    public void PublishSnapshotProgress(SnapshotActivity activity, ServerId peer, long index, long bytesDone, long bytes) =>
        Publish(new SnapshotProgress(Group, state.Self, activity, peer, index, bytesDone, bytes));
}
