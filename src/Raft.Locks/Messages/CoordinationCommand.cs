using System.Text.Json.Serialization;

namespace Raft.Locks.Messages;

/// <summary>
/// A command of a <see cref="Coordinator"/>. An owner is one incarnation of a process; its permits and queued claims end with
/// it.
/// </summary>
[JsonDerivedType(typeof(Enter), "enter")]
[JsonDerivedType(typeof(KeepAlive), "keepAlive")]
[JsonDerivedType(typeof(Leave), "leave")]
[JsonDerivedType(typeof(Acquire), "acquire")]
[JsonDerivedType(typeof(Release), "release")]
[JsonDerivedType(typeof(Proclaim), "proclaim")]
[JsonDerivedType(typeof(Add), "add")]
[JsonDerivedType(typeof(Down), "down")]
internal abstract record CoordinationCommand;

/// <summary>Registers an owner, or renews it. The result is <see cref="Entered"/>.</summary>
/// <param name="Owner">The owner's name. A process uses a new name after it has restarted or expired.</param>
/// <param name="TimeToLive">
/// The milliseconds of log time without a <see cref="KeepAlive"/> after which the owner expires; greater than 0.
/// </param>
/// <param name="Address">
/// The owner's address, or null. Two processes cannot share an address, so an earlier owner at this address must be dead, and
/// the new owner may take over its permits ahead of the queue.
/// </param>
internal sealed record Enter(string Owner, long TimeToLive, string? Address = null) : CoordinationCommand;

/// <summary>
/// Renews an owner and all its permits. The result is <see cref="KeptAlive"/> or <see cref="Expired"/>. One command covers
/// all locks of a process, so the group's load grows with the number of processes, not of locks.
/// </summary>
/// <param name="Owner">The owner's name.</param>
/// <param name="Incarnation">The incarnation number from <see cref="Entered"/>; 0 for the current incarnation.</param>
/// <param name="Token">The token of a grant that the owner must still hold; 0 for none.</param>
internal sealed record KeepAlive(string Owner, long Incarnation = 0, long Token = 0) : CoordinationCommand;

/// <summary>Deregisters an owner and passes its permits to the next waiters. The result is <see cref="Done"/>.</summary>
/// <param name="Owner">The owner's name. An unknown owner is treated as having left already.</param>
/// <param name="Incarnation">The incarnation number from <see cref="Entered"/>; 0 for the current incarnation.</param>
internal sealed record Leave(string Owner, long Incarnation = 0) : CoordinationCommand;

/// <summary>
/// Acquires a permit of a resource. Locks, Akka leases and elections are resources with one permit. The result is
/// <see cref="Granted"/>, <see cref="Waiting"/> or <see cref="Held"/>. Repeating a claim returns the same permit or queue
/// position, or <see cref="Outdated"/> if the claim has ended or arrives late.
/// </summary>
/// <param name="Name">The resource's name.</param>
/// <param name="Owner">The requesting owner, which must be registered.</param>
/// <param name="Ticket">
/// Identifies the claim among the owner's claims on all resources; tickets increase. Two tasks of one process use different
/// tickets, so they exclude each other. 0 is the single claim of an owner that does not number its claims, such as an HTTP
/// client. That claim gets a new token with each request, so that a delayed release cannot end a later grant.
/// </param>
/// <param name="IsWaiting">Whether to join the wait queue if no permit is free.</param>
/// <param name="Permits">
/// The maximum number of concurrent holders. All claims must agree on it while the resource is held.
/// </param>
/// <param name="Incarnation">
/// The incarnation number from <see cref="Entered"/>. A delayed duplicate of a dead owner's <see cref="Enter"/> revives the
/// owner but not its claims, because they name the earlier incarnation. 0 matches any incarnation, but does not take over
/// permits from an earlier owner at the same address.
/// </param>
/// <param name="TimeToLive">
/// On a grant, the owner's time to live is raised to at least this many milliseconds; 0 leaves it unchanged.
/// </param>
internal sealed record Acquire(
    string Name,
    string Owner,
    long Ticket,
    bool IsWaiting = false,
    int Permits = 1,
    long Incarnation = 0,
    long TimeToLive = 0) : CoordinationCommand
{
    /// <summary>An <see cref="Incarnation"/> that no owner has, for a command with <see cref="EnterFor"/>.</summary>
    public const long NoIncarnation = -1;

    /// <summary>
    /// The time to live with which the command first enters its owner, whose incarnation it then uses. It is ignored below
    /// <see cref="GroupLevel.EnteringAcquire"/>.
    /// </summary>
    public long? EnterFor { get; init; }

    /// <summary>
    /// True if nobody awaits the claim after this command. If it stays queued, it is passed over until its next one. It is
    /// ignored below <see cref="GroupLevel.AbsentWaiters"/>.
    /// </summary>
    public bool? Departs { get; init; }
}

/// <summary>
/// Ends a claim, whether it holds a permit or is queued. The result is <see cref="Done"/>. Claims with other tickets are
/// unaffected, because the command may be delayed and the owner may have reacquired the resource.
/// </summary>
/// <param name="Name">The resource's name.</param>
/// <param name="Owner">The claim's owner.</param>
/// <param name="Ticket">The claim's ticket.</param>
/// <param name="Token">
/// The token of the grant to release, if the ticket is 0. Token 0 releases a queued claim, or the grant of an owner that has
/// received no token yet. For any other grant the result is <see cref="Refused"/>, because the command may be a delayed one.
/// </param>
internal sealed record Release(string Name, string Owner, long Ticket, long Token = 0) : CoordinationCommand
{
    /// <summary>
    /// True if a queued claim only <see cref="Acquire.Departs"/>. Send it only after <see cref="Waiting.PassesOver"/>.
    /// </summary>
    public bool? KeepsPlace { get; init; }
}

/// <summary>
/// Attaches a value to a grant, such as the address of an elected leader. The result is <see cref="Done"/>.
/// </summary>
/// <param name="Name">The resource's name.</param>
/// <param name="Token">The grant's fencing token.</param>
/// <param name="Value">The value to publish.</param>
internal sealed record Proclaim(string Name, long Token, string Value) : CoordinationCommand;

/// <summary>Adds to a counter, which starts at 0. The result is <see cref="Counted"/>.</summary>
/// <param name="Name">The counter's name.</param>
/// <param name="Delta">The amount to add; 0 only reads the counter.</param>
internal sealed record Add(string Name, long Delta) : CoordinationCommand
{
    /// <summary>Returns whether the sum with a counter's value exceeds 64 bits.</summary>
    public bool Overflows(long current) => (Int128)current + Delta != unchecked(current + Delta);

    public Refused RefuseOverflow() =>
        new($"adding {Delta} would overflow the 64 bits of the counter '{Name}': add less, or use another counter");
}

/// <summary>
/// Records that a member of an Akka.Cluster downs others, unless it has been downed itself. The result is <see cref="Done"/> or
/// <see cref="Expired"/>. Members are identified by the hashes of their unique addresses.
/// </summary>
internal sealed record Down(ulong Member, ulong[] Others) : CoordinationCommand
{
    /// <summary>Starts the names of the counters that hold the revision at which each member was downed.</summary>
    public const string CounterPrefix = "\u0001downed/";

    /// <summary>The number of downed members that are remembered. The oldest are forgotten first.</summary>
    public const int MaxRemembered = 4096;
}
