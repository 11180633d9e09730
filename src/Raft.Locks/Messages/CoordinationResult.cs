using System.Text.Json.Serialization;

namespace Raft.Locks.Messages;

/// <summary>The result of a <see cref="Coordinator"/> command.</summary>
[JsonDerivedType(typeof(Entered), "entered")]
[JsonDerivedType(typeof(KeptAlive), "keptAlive")]
[JsonDerivedType(typeof(Done), "done")]
[JsonDerivedType(typeof(Granted), "granted")]
[JsonDerivedType(typeof(Waiting), "waiting")]
[JsonDerivedType(typeof(Held), "held")]
[JsonDerivedType(typeof(Outdated), "outdated")]
[JsonDerivedType(typeof(Counted), "counted")]
[JsonDerivedType(typeof(Refused), "refused")]
[JsonDerivedType(typeof(Expired), "expired")]
internal abstract record CoordinationResult;

/// <summary>The owner is registered.</summary>
/// <param name="TimeToLive">How long the owner stays valid at least, in milliseconds from when it sent the command.</param>
/// <param name="Incarnation">The incarnation number, which distinguishes owners of the same name; greater than 0.</param>
internal sealed record Entered(long TimeToLive, long Incarnation) : CoordinationResult;

/// <summary>The owner was renewed.</summary>
/// <param name="TimeToLive">How long the owner stays valid at least, in milliseconds from when it sent the command.</param>
internal sealed record KeptAlive(long TimeToLive) : CoordinationResult;

/// <summary>The command succeeded.</summary>
internal sealed record Done : CoordinationResult;

/// <summary>The claim was granted a permit.</summary>
/// <param name="Token">
/// The fencing token, which is higher than that of every earlier grant of any resource. If the protected resource rejects
/// tokens lower than the highest it has seen, a paused owner that has expired without noticing cannot corrupt it.
/// </param>
internal sealed record Granted(long Token) : CoordinationResult;

// COMPAT(0.4.0): only its clients read NextExpiry.
/// <summary>The claim is in the wait queue.</summary>
/// <param name="Ahead">The number of claims ahead of it.</param>
/// <param name="NextExpiry">The milliseconds of log time until the first holder expires, unless it is renewed.</param>
internal sealed record Waiting(int Ahead, long NextExpiry) : CoordinationResult
{
    /// <summary>True for a claim without a ticket, if the group passes over a waiter that has departed.</summary>
    public bool? PassesOver { get; init; }
}

/// <summary>Other claims hold all permits, and this claim did not ask to wait.</summary>
/// <param name="Owner">One of the holders.</param>
internal sealed record Held(string Owner) : CoordinationResult;

/// <summary>
/// The claim's ticket is stale: the owner has already used a higher one, and this claim is neither holding nor queued. It may
/// be a delayed message of a claim that has ended, so granting it would leak the lock. The owner must retry with a new
/// ticket.
/// </summary>
internal sealed record Outdated : CoordinationResult;

/// <summary>A counter's value.</summary>
/// <param name="Value">The value after the command.</param>
internal sealed record Counted(long Value) : CoordinationResult;

/// <summary>The command was rejected and changed nothing. Retrying it would not help.</summary>
/// <param name="Reason">The problem and its remedy.</param>
internal sealed record Refused(string Reason) : CoordinationResult
{
    /// <summary>The limit of a name's length, if a name was refused for its length; otherwise null.</summary>
    public int? MaxNameLength { get; init; }

    /// <summary>The limit of permits per resource, if the number of permits was refused; otherwise null.</summary>
    public int? MaxPermits { get; init; }
}

/// <summary>
/// The owner or the grant has expired, or never existed. An expired owner has lost all its permits and must register again
/// under a new name.
/// </summary>
internal sealed record Expired : CoordinationResult;
