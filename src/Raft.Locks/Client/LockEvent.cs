using System.Diagnostics;
using Akka.Event;
using Raft.Locks.Messages;

namespace Raft.Locks.Client;

/// <summary>Something that happens to a lock client. A <c>Result</c> is the group's response, or an exception.</summary>
internal abstract record LockEvent : IDeadLetterSuppression, INoSerializationVerificationNeeded
{
    public sealed record Requested(Claim Claim, TimeSpan Wait, Activity? Span = null) : LockEvent;

    public sealed record WaitEnded(Claim Claim) : LockEvent;

    /// <summary>The caller has cancelled its wait, or releases its permit.</summary>
    public sealed record GivenUp(Claim Claim, TaskCompletionSource? Released = null, Activity? Span = null) : LockEvent;

    public sealed record Responded(CoordinationCommand Command, Claim? Claim, long SentAt, object Result) : LockEvent;

    public sealed record RetryDue(CoordinationCommand Command, Claim? Claim) : LockEvent;

    public sealed record Inspected(string Name, List<Claim> Claims, GrantPoll? Poll, object Result) : LockEvent;

    public sealed record InspectionDue(string Name) : LockEvent;

    public sealed record Polled(GrantPoll Poll, object Result) : LockEvent;

    public sealed record PollDue(GrantPoll Poll) : LockEvent;

    public sealed record OwnerExpired : LockEvent;

    /// <summary>The process has begun to stop, so it takes no lock. Those that it holds are still renewed.</summary>
    public sealed record Stopping(Func<Exception> Refusal) : LockEvent;

    public sealed record Stop(bool IsLeaving, TaskCompletionSource Stopped) : LockEvent;

    /// <summary>The holders have learned of the stop, so the owner may leave.</summary>
    public sealed record HoldersStopped(Leave? Leave, TaskCompletionSource Stopped) : LockEvent;

    public sealed record StopTimedOut(TaskCompletionSource Released) : LockEvent;

    public sealed record CallbackFailed(string Name, Exception Cause) : LockEvent;
}
