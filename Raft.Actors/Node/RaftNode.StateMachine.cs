using Raft.Actors.Applying;
using Raft.Actors.Model;

namespace Raft.Actors.Node;

/// <summary>How the node and its state machine's actor work together. The parts are in Machine/.</summary>
internal sealed partial class RaftNode
{
    /// <summary>Why this server serves nobody; null where it does.</summary>
    private string? NotServing =>
        _state.Safety.NotServing ?? _founding.InWords ?? _machine.Version.NotServing ?? _machine.StoppedInWords ?? _machine.NotServing;

    /// <summary>The state machine has applied entries.</summary>
    private void OnApplied(AppliedUpTo applied)
    {
        _machine.Advance(applied);
        _state.Configurations.Forget(applied.Index);
        _proposals.Applied(applied.Index, _state.Now);
    }

    /// <summary>The state machine has the state of a snapshot: this server can serve again.</summary>
    private void OnStateRestored(StoredSnapshot snapshot)
    {
        if (!_machine.TryCompleteLoad(snapshot))
        {
            return;
        }

        OnApplied(new AppliedUpTo(Math.Max(_machine.LastApplied, snapshot.Index), _machine.RestoreByHand));

        // What was committed while there was no state. Where the leader's snapshot is taking the log's place, the state comes
        // with that.
        if (snapshot.Index >= _state.Log.BaseIndex)
        {
            _machine.HandOut([]);
        }

        CampaignWhenAlone();
    }

    /// <summary>
    /// A state machine that has stopped has told those whose commands are committed, and applies none of them: they take no
    /// room.
    /// </summary>
    private void FreeIntake()
    {
        if (_machine.StoppedAt is not null)
        {
            _proposals.Applied(_state.CommitIndex, _state.Now);
        }
    }
}
