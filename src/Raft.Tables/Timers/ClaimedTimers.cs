using Raft.Actors.StateMachine.Proposing;
using Raft.Actors.StateMachine.Replica;

namespace Raft.Tables.Timers;

/// <summary>
/// Supplies the due timers to <see cref="TimedCommands"/>, which proposes them. If a timer's attempt must be recorded before it
/// fires (a claim; see <see cref="TimerClaims"/>), this supplies that record first.
/// </summary>
internal sealed class ClaimedTimers(
    ReplicaContext replica, StateCondition condition, AppliedState state, Func<TimerTable> getTimers) : ITimerQueue
{
    private TimerClaims? _claims;
    private bool _isDraining;

    /// <summary>
    /// Whether a planned end of the leadership must wait until the open claims are withdrawn. Otherwise the next leader would
    /// suspect those timers of having crashed this process.
    /// </summary>
    public bool IsWithdrawingClaims => _isDraining && _claims is { HasOpenClaims: true };

    /// <summary>Starts tracking claims when this server leads with a usable state, and forgets them otherwise.</summary>
    public void Refresh()
    {
        if (!state.IsLeader || condition.IsUnavailable)
        {
            _claims = null;
        }
        else
        {
            _claims ??= CreateClaims();
        }
    }

    public long? GetNextDue(long clockOffset) => getTimers().GetNextDue(clockOffset);

    public IEnumerable<Apply> GetDue(long logTime, long clockOffset)
    {
        var firings = getTimers().GetDue(logTime, clockOffset).Take(TimedCommands.MaxInFlight).ToList();
        _claims ??= CreateClaims();
        return _claims.Plan(firings, state.Sessions.Time, mayClaim: !_isDraining);
    }

    public void BeginDrain()
    {
        _isDraining = true;
        CommandDue.SendAll(replica.Node, _claims?.Withdraw() ?? [], ActorRefs.Nobody);
    }

    public void EndDrain() => _isDraining = false;

    private TimerClaims CreateClaims()
    {
        var claims = new TimerClaims(replica, getTimers, state.LastAppliedTerm);
        if (!state.WasElectedByTransfer)
        {
            claims.Inherit();
        }

        return claims;
    }
}
