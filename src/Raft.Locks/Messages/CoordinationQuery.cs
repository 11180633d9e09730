using System.Text.Json.Serialization;
using Raft.Locks.Messages;

namespace Raft.Locks;

/// <summary>A read-only query of a <see cref="Coordinator"/>.</summary>
[JsonDerivedType(typeof(Inspect), "inspect")]
[JsonDerivedType(typeof(ListResources), "list")]
internal abstract record CoordinationQuery;

/// <summary>Reads the holders and waiters of a resource. The result is a <see cref="ResourceInfo"/>.</summary>
/// <param name="Name">The resource's name.</param>
internal sealed record Inspect(string Name) : CoordinationQuery
{
    /// <summary>
    /// An owner that needs only its own permits, and its waiter if that is absent, however long the queue is. An earlier release
    /// returns all.
    /// </summary>
    public string? HeldBy { get; init; }
}

/// <summary>The holders and waiters of a lock, semaphore or election.</summary>
/// <param name="Holders">The holders, ordered by fencing token; empty if the resource is free.</param>
/// <param name="Waiting">
/// The queued claims, in the order in which they will be granted. An HTTP caller is passed over between its requests.
/// </param>
public sealed record ResourceInfo(IReadOnlyList<Holder> Holders, IReadOnlyList<LockClaim> Waiting)
{
    /// <summary>The revision at which it was read.</summary>
    internal long Revision { get; init; }
}

/// <summary>
/// A <i>claim</i>: one request of an owner for a lock, a semaphore's permit or an election. It may wait in the queue, and then
/// holds a permit until it is released or its owner expires.
/// </summary>
/// <param name="Owner">The owner's name.</param>
/// <param name="Ticket">The number that identifies this claim among the owner's claims.</param>
public sealed record LockClaim(string Owner, long Ticket);

/// <summary>A claim that was granted a permit.</summary>
/// <param name="Claim">The granted claim.</param>
/// <param name="Token">The grant's fencing token.</param>
/// <param name="Value">The value that the holder has proclaimed; null if there is none.</param>
public sealed record Holder(LockClaim Claim, long Token, string? Value = null);
