using Raft.Actors.Log;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.State;
using Raft.Actors.Replication;

namespace Raft.Actors.Node.Leading;

/// <summary>
/// The state that all parts of a leader share: the volatile state on leaders of figure 3.1, and what its lease rests on.
/// </summary>
internal sealed class Leadership
{
    private readonly NodeState _state;
    private readonly LogClock _clock;
    private bool _hasHeardQuorum;

    /// <summary>Begins a term: the next entry is the first of it.</summary>
    public Leadership(NodeState state, DateTimeOffset wallClock)
    {
        _state = state;
        (Term, BeganAt) = (state.Term, state.Now);
        var log = state.Log;
        var lastStamp = log.LastIndex > log.BaseIndex ? log[log.LastIndex].Timestamp : 0;
        _clock = new LogClock(wallClock, lastStamp, state.Now);
        Commitment = new Commitment(state.Configuration.Voters, log.LastIndex + 1, state.CommitIndex);
        Lease = new LeaderLease(state.Self, state.Now);
    }

    /// <summary>The term that it leads.</summary>
    public long Term { get; }

    /// <summary>When the term's leadership began.</summary>
    public TimeSpan BeganAt { get; }

    /// <summary>Counts where each voter's log is durable.</summary>
    public Commitment Commitment { get; }

    /// <summary>When each server last answered.</summary>
    public LeaderLease Lease { get; }

    /// <summary>
    /// Whether another server was told to call for an election. Voters then vote although they hear this leader, and
    /// messages may be late: no lease holds any more in this term.
    /// </summary>
    public bool HasToldSuccessor { get; private set; }

    /// <summary>
    /// Whether a majority has answered in this term, and so has said which types it reads: that majority can apply whatever is
    /// committed from now on. Until then typed commands wait, as if there were no room.
    /// </summary>
    public bool HasHeardQuorum => _hasHeardQuorum |= ConfirmedAt is not null;

    /// <summary>When a majority certainly followed this leader; null where that is not known.</summary>
    public TimeSpan? ConfirmedAt => Lease.ConfirmedAt(_state.Configuration.Voters, _state.Now);

    /// <summary>The time since a majority was heard.</summary>
    public TimeSpan QuorumSilence => _state.Now - Lease.QuorumContact(_state.Configuration.Voters, _state.Now);

    /// <summary>The stamp of an entry that is appended now.</summary>
    public long Stamp => _clock.Stamp(_state.Now);

    /// <summary>Has the leader look at its lease, its disk and its members at the pace of its heartbeats.</summary>
    public void StartTimer(ITimerScheduler timers) =>
        timers.StartPeriodicTimer(NodeTick.Leadership, NodeTick.Leadership, _state.Settings.HeartbeatInterval);

    /// <summary>Another server is told to call for an election.</summary>
    public void TellSuccessor() => HasToldSuccessor = true;
}
