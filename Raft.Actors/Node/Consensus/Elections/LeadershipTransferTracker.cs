using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;

namespace Raft.Actors.Node.Consensus.Elections;

/// <summary>
/// Tracks a leadership transfer (dissertation 3.10) from its start until the client has the result. It outlives the leader
/// role, because the next leader is known only after this server has stepped down.
/// </summary>
internal sealed class LeadershipTransferTracker(NodeState state, NodeOutput output)
{
    private const int StableTimeouts = 10;
    private const int MaxDoublings = 7;
    private const int PromptTransfersOfLastResort = 3;

    // The target catches up in two writes, and stores its vote in one. The voters need two more.
    private const int WritesPerTransfer = 5;

    private static readonly TimeSpan RecurrenceWindow = TimeSpan.FromMinutes(10);

    private LeadershipTransfer? _current;
    private TimeSpan _startedAt;
    private TimeSpan _writeTime;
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

    /// <summary>How long this leader must have been much slower than a voter before it yields. It doubles likewise.</summary>
    public TimeSpan SlownessDelay => (2 << RecentPreferences) * state.Settings.MaxLag;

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
        IsShutdownRequested ? new ShuttingDown(RaftOutcome.NotDone) : new LeadershipTransferInProgress();

    /// <summary>Records that the node is shutting down. Returns false if a shutdown was already requested.</summary>
    public bool TryBeginShutdown() => !IsShutdownRequested && (IsShutdownRequested = true);

    /// <summary>Records a transfer to a voter that has a higher priority, or is much faster.</summary>
    public void OnPreferenceFollowed()
    {
        _recentPreferences = Math.Min(RecentPreferences + 1, MaxDoublings);
        _recentUntil = state.Now + RecurrenceWindow;
        _recentUntil += 2 * PreferenceDelay;
    }

    /// <summary>Starts tracking a transfer of this term's leadership, and starts its timeout.</summary>
    /// <param name="to">The target.</param>
    /// <param name="client">The client that receives the result, if any.</param>
    /// <param name="writeTime">The time for a journal write on the servers that the transfer waits for.</param>
    public void Begin(ServerId to, IActorRef? client, TimeSpan writeTime = default)
    {
        // If this server was re-elected, a transfer from an earlier term may still be pending.
        OnTimeout();
        _current = new LeadershipTransfer(to, client, state.Term);
        _startedAt = state.Now;
        _writeTime = writeTime;
        output.Timers.StartSingleTimer(
            NodeTick.LeadershipTransfer, NodeTick.LeadershipTransfer, state.Settings.ElectionTimeout);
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

    /// <summary>Fails the pending transfer, unless slow disks explain its duration. A shutdown does not wait for those.</summary>
    public void OnTick()
    {
        // In a group that was idle, only this server's write of the new term reveals that the disks are slow.
        if (!IsInProgress && state.LatestWriteTime > _writeTime)
        {
            _writeTime = state.LatestWriteTime;
        }

        var timeout = state.Settings.ElectionTimeout + (WritesPerTransfer * state.LimitWriteTime(_writeTime));
        var remaining = _startedAt + timeout - state.Now;
        if (remaining > state.Settings.HeartbeatInterval && !IsShutdownRequested)
        {
            output.Timers.StartSingleTimer(
                NodeTick.LeadershipTransfer, NodeTick.LeadershipTransfer, state.Settings.HeartbeatInterval);
            return;
        }

        OnTimeout();
    }

    /// <summary>Fails the pending transfer because it has timed out.</summary>
    public void OnTimeout()
    {
        if (_current is { } current)
        {
            var reason = current.IsTimeoutNowSent
                ? $"{current.To} was not elected in time"
                : $"{current.To} did not catch up in time";
            Complete(new LeadershipTransferFailed(reason, current.IsTimeoutNowSent ? RaftOutcome.Unknown : RaftOutcome.NotDone));
        }
    }

    /// <summary>Ends the transfer and sends the result to the client.</summary>
    public void Complete(object response)
    {
        if (_current?.Client is { } client)
        {
            output.Tell(client, response);
        }

        _current = null;
        output.Timers.Cancel(NodeTick.LeadershipTransfer);
    }
}
