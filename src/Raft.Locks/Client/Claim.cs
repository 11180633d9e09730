using System.Diagnostics;
using Raft.Locks.Messages;

namespace Raft.Locks.Client;

/// <summary>The states of a <see cref="Claim"/>.</summary>
internal enum ClaimState
{
    /// <summary>It waits for this client's earlier releases of its resource, which it would otherwise find held.</summary>
    Blocked,

    /// <summary>It waits for an owner to be registered.</summary>
    Unowned,

    /// <summary>Its command awaits a response, or its next attempt.</summary>
    Sent,

    /// <summary>It is in the resource's queue.</summary>
    Queued,

    /// <summary>Its caller has the permit.</summary>
    Held,

    /// <summary>Its release awaits a response, or its next attempt.</summary>
    Releasing,

    /// <summary>The group has nothing of it.</summary>
    Ended,
}

/// <summary>One request for a permit. Only <see cref="LockRules"/> change it.</summary>
internal sealed class Claim(string name, int permits = 1, TaskCompletionSource<HeldResource?>? caller = null)
{
    public string Name => name;

    public int Permits => permits;

    /// <summary>Receives the permit, unless the caller has cancelled it first; null for a claim that is only released.</summary>
    public TaskCompletionSource<HeldResource?>? Caller => caller;

    public ClaimState State { get; set; }

    public long AskedAt { get; set; }

    /// <summary>Whether its caller still has time to wait.</summary>
    public bool IsWaiting { get; set; }

    public IDisposable? WaitTimer { get; set; }

    public Ownership? Owner { get; set; }

    public long Ticket { get; set; }

    /// <summary>The command whose response counts.</summary>
    public CoordinationCommand? Command { get; set; }

    /// <summary>Why its last attempt has failed; null if it has not.</summary>
    public Exception? Failure { get; set; }

    /// <summary>Whether an owner has expired since its wait ended. It then gets only one more.</summary>
    public bool HasLostOwner { get; set; }

    /// <summary>The poll that was running before the claim was sent or read, and so will see its grant.</summary>
    public GrantPoll? CoveredBy { get; set; }

    /// <summary>Completes once the release is acknowledged, or no longer worth waiting for.</summary>
    public TaskCompletionSource? Released { get; set; }

    /// <summary>The span of the call that has caused its command.</summary>
    public Activity? Span { get; set; }
}

/// <summary>An unbroken series of long polls for the grants of an owner.</summary>
internal sealed class GrantPoll(string owner, long after)
{
    public string Owner => owner;

    public long After { get; set; } = after;
}
