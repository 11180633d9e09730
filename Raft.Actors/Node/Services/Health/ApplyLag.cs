using Raft.Actors.Node.Consensus.State;

namespace Raft.Actors.Node.Services.Health;

/// <summary>
/// Measures in rounds whether this replica keeps up with another (as for a new server in dissertation 4.2.1). A round begins
/// when the other replica reports its applied index, and ends when this one has applied as much. The cause of a slow round may
/// be the state machine, the disk or the link. A command that is slow on all replicas leaves none of them behind.
/// </summary>
internal sealed class ApplyLag(NodeState state)
{
    private long _target;
    private TimeSpan? _roundStartedAt;
    private bool _wasLastRoundSlow;

    /// <summary>Whether a round has ended since the node started.</summary>
    public bool IsMeasured { get; private set; }

    /// <summary>Whether the current round or the last one has taken longer than <c>raft.health.max-lag</c>.</summary>
    public bool IsBehind => _wasLastRoundSlow || state.Now - _roundStartedAt > state.Settings.MaxLag;

    /// <summary>Begins a round, unless one is running.</summary>
    public void Compare(long applied, long appliedByOther)
    {
        if (_roundStartedAt is null)
        {
            _roundStartedAt = state.Now;
            _target = appliedByOther;
        }

        // After a forced recovery, an earlier leader's index may never be reached.
        _target = Math.Min(_target, appliedByOther);
        OnApplied(applied);
    }

    public void OnApplied(long applied)
    {
        if (_roundStartedAt is { } startedAt && applied >= _target)
        {
            _wasLastRoundSlow = state.Now - startedAt > state.Settings.MaxLag;
            _roundStartedAt = null;
            IsMeasured = true;
        }
    }
}
