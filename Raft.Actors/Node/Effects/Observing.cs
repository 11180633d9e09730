using Raft.Actors.Node.State;

namespace Raft.Actors.Node.Effects;

/// <summary>
/// The news for observers (as in hashicorp/raft). It goes through the supervisor, which knows them. After each message the
/// node's state is compared with what was told last, so that no place which changes a role or a term has to think of it. Nothing
/// here decides anything.
/// </summary>
internal sealed class Observing(NodeState state, Outbox outbox)
{
    private ObservedState _told = ObservedState.Unknown(state.Settings.Group, state.Self);

    private string Group => state.Settings.Group;

    /// <summary>The node has handled a message.</summary>
    public void TellWhatChanged()
    {
        state.Metrics.Handled(state.CommitIndex);
        if (state.Role == RaftRole.Recovering)
        {
            return;
        }

        var (term, configurations) = (state.Term, state.Configurations);
        var (index, isCommitted) = (configurations.LatestIndex, configurations.IsLatestCommitted);
        if (_told.ConfigurationIndex != index || _told.IsCommitted != isCommitted)
        {
            Tell(new MembershipChanged(Group, state.Self, index, configurations.Latest, isCommitted));
        }

        var address = state.LeaderAddress;
        if (_told.LeaderId != state.Leader.Id || (_told.LeaderAddress != address && !state.Leader.Id.IsNone))
        {
            Tell(new LeaderChanged(Group, state.Self, term, state.Leader.Id, address));
        }

        if (_told.Role != state.Role || _told.Term != term)
        {
            Tell(new RoleChanged(Group, state.Self, state.Role, term));
        }
    }

    /// <summary>Tells the observers something.</summary>
    public void Tell(RaftObservation observation)
    {
        _told = _told.After(observation);
        outbox.Tell(outbox.Supervisor, observation);
    }

    /// <summary>Tells the observers of a snapshot.</summary>
    public void TellSnapshot(SnapshotActivity activity, ServerId peer, long index, long bytesDone, long bytes) =>
        Tell(new SnapshotProgress(Group, state.Self, activity, peer, index, bytesDone, bytes));
}
