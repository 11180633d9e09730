using Raft.Actors.Common.Dispatch;
using Raft.Actors.Node.Output;
using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.Node.Supervision;

/// <summary>
/// The supervisor's record of its node across restarts: whether it is available, why it is not, the restart backoff, and the
/// responses for clients while it is down.
/// </summary>
internal sealed class NodeHealth
{
    private NodeFailed? _failure;
    private TimeSpan _startedAt;
    private int _failures;

    /// <summary>Whether the node has recovered from its journal and accepts requests.</summary>
    public bool HasRecovered { get; private set; }

    /// <summary>Whether the node will never restart in this process.</summary>
    public bool IsPermanentlyDown { get; private set; }

    /// <summary>The reason why the node is, or last was, unavailable.</summary>
    public string Reason { get; private set; } = "it is recovering from its journal";

    /// <summary>The entries at which the state machine last threw; null if it never has.</summary>
    public FailedEntries? PreviousFailure { get; private set; }

    /// <summary>The response for a client whose request was never started.</summary>
    public RaftFailure NotDone => new Unavailable(Reason) { OnlyRestartHelps = IsPermanentlyDown };

    /// <summary>Records the start of a new incarnation.</summary>
    /// <param name="now">The current time on a monotonic clock.</param>
    public void OnStarted(TimeSpan now)
    {
        _startedAt = now;
        _failure = null;
    }

    /// <summary>Records that the node has recovered from its journal.</summary>
    public void OnRecovered() => HasRecovered = true;

    /// <summary>Records the failure that the node reported before stopping.</summary>
    public void OnFailed(NodeFailed failed)
    {
        HasRecovered = false;
        _failure = failed;
        PreviousFailure = failed.Entries ?? PreviousFailure;
        Reason = failed.Reason;
    }

    /// <summary>Records an exception thrown by the node.</summary>
    public void OnException(Exception exception)
    {
        // An initialization failure usually comes from the user's state machine, whose exception Akka wraps.
        Reason = exception is ActorInitializationException
            ? $"{exception.Message}: {exception.GetBaseException().Message}"
            : exception.Message;
    }

    /// <summary>Records that the node has stopped.</summary>
    public void OnStopped() => HasRecovered = false;

    /// <summary>Records that the node can never restart.</summary>
    /// <param name="reason">The reason, which is reported to clients.</param>
    public void MarkPermanentlyDown(string reason)
    {
        IsPermanentlyDown = true;
        HasRecovered = false;
        Reason = reason;
    }

    /// <summary>
    /// Computes the delay before the next restart. It grows exponentially, and resets after a long-lived incarnation or an
    /// intentional restart. Call it once per incarnation.
    /// </summary>
    /// <param name="now">The current time, on the same clock as in <see cref="OnStarted"/>.</param>
    /// <param name="settings">
    /// The backoff limits. An incarnation that outlasts the maximum backoff counts as long-lived.
    /// </param>
    /// <param name="random">The source of jitter, so that nodes that failed together do not restart together.</param>
    public TimeSpan NextRestartDelay(TimeSpan now, RaftSettings settings, Random random)
    {
        var resetsBackoff = _failure is { IsIntentional: true } || now - _startedAt > settings.RestartMaxBackoff;
        _failures = resetsBackoff ? 1 : _failures + 1;
        return Backoff.Exponential(settings.RestartMinBackoff, settings.RestartMaxBackoff, _failures, random);
    }

    /// <summary>Returns the response for a client whose entry was committed, but may or may not have been applied.</summary>
    /// <param name="index">The index of the entry.</param>
    public RaftFailure UnknownOutcome(long index) => _failure?.UnknownOutcome(index) ?? new ShuttingDown(RaftOutcome.Unknown);
}
