using Raft.Actors.Node.Consensus.State;

namespace Raft.Actors.Node.Services.Clocks;

/// <summary>
/// Measures the time since the log's last entry, which a new leader adds to log time (docs/internals/applying.md, Log time).
/// The entry had its timestamp before this server had the entry, so the measurement is never too long.
/// </summary>
internal sealed class UnrecordedTime
{
    // Enough for an election. Nobody can renew a lock, a key or a session during a longer outage, so the rest does not count.
    public static readonly TimeSpan MaxWithoutLeader = TimeSpan.FromSeconds(5);

    private (long Index, long Term) _last = (-1, 0);
    private TimeSpan _changedAt;

    /// <summary>Notes the log's last entry. A late call only shortens the measurement.</summary>
    public void Observe(NodeState state)
    {
        if (_last != (state.Log.LastIndex, state.Log.LastTerm))
        {
            _last = (state.Log.LastIndex, state.Log.LastTerm);
            _changedAt = state.Now;
        }
    }

    public TimeSpan Measure(NodeState state)
    {
        Observe(state);
        var ledUntil = state.Leader.LastContact is { } contact && contact > _changedAt ? contact : _changedAt;
        var leaderless = state.Now - ledUntil;
        return ledUntil - _changedAt + (leaderless < MaxWithoutLeader ? leaderless : MaxWithoutLeader);
    }
}
