using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Elections;
using Raft.Actors.Node.State;

namespace Raft.Actors.Node.Leader;

/// <summary>
/// Tracks a leadership transfer (dissertation 3.10) from its start until the client has the result. It outlives the leader
/// role, because the next leader is known only after this server has stepped down.
/// </summary>
internal sealed class LeadershipTransferTracker(NodeState state, NodeEffects effects)
{
    private const int StableTimeouts = 10;
    private const int MaxDoublings = 7;
    private const int PromptTransfersOfLastResort = 3;

    private static readonly TimeSpan RecurrenceWindow = TimeSpan.FromMinutes(10);

    private LeadershipTransfer? _current;
    private int _recentPreferences;
    private TimeSpan _recentUntil;

    /// <summary>
    /// How long a voter with a higher priority must have been healthy before it gets the leadership. A server may be healthy only
    /// while it follows, so the delay doubles each time that the leadership comes back.
    /// </summary>
    public TimeSpan PreferenceDelay
    {
        get
        {
            if (RecentPreferences < PromptTransfersOfLastResort && state.Settings.LeaderPriority == 0)
            {
                return TimeSpan.Zero;
            }

            return (StableTimeouts << RecentPreferences) * state.Settings.ElectionTimeout;
        }
    }

    // A server that shuts down stays until its successor has committed an entry. It is the follower that is sure to be up to
    // date, and the work of stopping would delay a successor on the same machine.
    private bool IsNeededBySuccessor => IsShutdownRequested && state.Log.TermAt(state.CommitIndex) != state.Term;

    private int RecentPreferences => state.Now < _recentUntil ? _recentPreferences : 0;

    /// <summary>Whether this server is the leader and rejects new work because it is transferring leadership.</summary>
    public bool IsInProgress => state.Role == RaftRole.Leader && _current?.Term == state.Term;

    /// <summary>Whether the node shuts down when the leadership transfer ends.</summary>
    public bool IsShutdownRequested { get; private set; }

    /// <summary>The server to which leadership is being transferred.</summary>
    public ServerId Target => _current?.To ?? default;

    /// <summary>Whether a transfer has started and its result has not been reported yet.</summary>
    public bool IsResultPending => _current is not null;

    /// <summary>Returns the failure for requests that arrive during the transfer.</summary>
    public RaftFailure RejectionForNewRequests() =>
        IsShutdownRequested ? new ShuttingDown(Outcome.NotDone) : new LeadershipTransferInProgress();

    /// <summary>Records that the node is shutting down. Returns false if a shutdown was already requested.</summary>
    public bool TryBeginShutdown() => !IsShutdownRequested && (IsShutdownRequested = true);

    /// <summary>Records a transfer to a voter with a higher priority.</summary>
    public void OnPreferenceFollowed()
    {
        _recentPreferences = Math.Min(RecentPreferences + 1, MaxDoublings);
        _recentUntil = state.Now + RecurrenceWindow;
        _recentUntil += 2 * PreferenceDelay;
    }

    /// <summary>Starts tracking a transfer of this term's leadership, and starts its timeout.</summary>
    public void Begin(ServerId to, IActorRef? client)
    {
        // If this server was re-elected, a transfer from an earlier term may still be pending.
        OnTimeout();
        _current = new LeadershipTransfer(to, client, state.Term);
        effects.Timers.StartSingleTimer(NodeTick.Transfer, NodeTick.Transfer, state.Settings.ElectionTimeout);
    }

    /// <summary>
    /// Records that <see cref="TimeoutNow"/> was sent. From now on the target may become the leader at any time.
    /// </summary>
    public void OnTimeoutNowSent() => _current!.IsTimeoutNowSent = true;

    /// <summary>Completes the transfer as soon as the leader of a later term is known.</summary>
    public void CompleteIfSucceeded()
    {
        if (_current is { } current && state.Role != RaftRole.Leader && !state.Leader.Id.IsNone && state.Term > current.Term
            && !IsNeededBySuccessor)
        {
            Complete(new LeadershipTransferred(state.Leader.Id, state.Term));
        }
    }

    /// <summary>Fails the pending transfer because it has timed out.</summary>
    public void OnTimeout()
    {
        if (_current is { } current)
        {
            var reason = current.IsTimeoutNowSent
                ? $"{current.To} was not elected in time"
                : $"{current.To} did not catch up in time";
            Complete(new LeadershipTransferFailed(reason, current.IsTimeoutNowSent ? Outcome.Unknown : Outcome.NotDone));
        }
    }

    /// <summary>Ends the transfer and sends the result to the client.</summary>
    public void Complete(object response)
    {
        if (_current?.Client is { } client)
        {
            effects.Tell(client, response);
        }

        _current = null;
        effects.Timers.Cancel(NodeTick.Transfer);
    }
}
