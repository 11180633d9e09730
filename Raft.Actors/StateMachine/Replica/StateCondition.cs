using Raft.Actors.Common;
using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.StateMachine.Replica;

/// <summary>Whether the replica's state may be used, and if not, why.</summary>
internal sealed class StateCondition
{
    public StateMachineFault? Fault { get; private set; }

    /// <summary>The reason why the state was taken out of service; null while the state is trusted.</summary>
    public StateIsolated? Isolation { get; private set; }

    /// <summary>
    /// The reason why the on-disk state conflicts with the log; null if no conflict is known. It is not persisted, because the
    /// conflict is detected again after a restart.
    /// </summary>
    public string? InvalidReason { get; private set; }

    /// <summary>
    /// True from a restore request until a restore succeeds. No entries are applied and no queries run in that time.
    /// </summary>
    public bool IsWaitingForState { get; private set; }

    public bool IsFetching { get; private set; }

    public bool MustQuarantine { get; private set; }

    /// <summary>Whether the state is being restored or fetched, so that no entries are applied and no queries run.</summary>
    public bool IsUnavailable => IsWaitingForState || IsFetching;

    /// <summary>Whether the state is available, and has not stopped at a fault.</summary>
    public bool IsUsable => Fault is null && !IsUnavailable;

    public void SetFault(StateMachineFault fault) => Fault = fault;

    public void SetFetching(bool isFetching) => IsFetching = isFetching;

    public void BeginWaiting() => IsWaitingForState = true;

    public void EndWaiting() => IsWaitingForState = false;

    public void Invalidate(string reason)
    {
        InvalidReason = reason;
        IsWaitingForState = true;
    }

    public void MarkIsolated(StateIsolated isolation, bool mustQuarantine)
    {
        Isolation = isolation;
        MustQuarantine = mustQuarantine;
        Invalidate(isolation.Reason);
    }

    /// <summary>Trusts the state again, because it has been replaced.</summary>
    public void Trust()
    {
        InvalidReason = null;
        Isolation = null;
    }

    public void CancelQuarantine() => MustQuarantine = false;

    /// <summary>Throws if the flags are not one of the combinations that are legal between two messages.</summary>
    public void AssertInvariants(bool isLoading)
    {
        // Each of these conditions is a special case of the next.
        Invariant.Require(!MustQuarantine || Isolation is not null);
        Invariant.Require(Isolation is null || InvalidReason is not null);
        Invariant.Require(InvalidReason is null || IsWaitingForState);

        // One source at a time replaces the state, and only after the old state is in the quarantine.
        Invariant.Require(!isLoading || (IsWaitingForState && !IsFetching));
        Invariant.Require(!IsFetching || !MustQuarantine);
    }
}
