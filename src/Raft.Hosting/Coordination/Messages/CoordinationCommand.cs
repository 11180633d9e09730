using System.Text.Json.Serialization;

namespace Raft.Coordination.Messages;

/// <summary>
/// A command of a <see cref="Coordinator"/>. An owner is a process, or a life of one: its holds and its places in lines end with
/// it.
/// </summary>
[JsonDerivedType(typeof(Enter), "enter")]
[JsonDerivedType(typeof(KeepAlive), "keepAlive")]
[JsonDerivedType(typeof(Leave), "leave")]
[JsonDerivedType(typeof(Acquire), "acquire")]
[JsonDerivedType(typeof(Release), "release")]
[JsonDerivedType(typeof(Proclaim), "proclaim")]
[JsonDerivedType(typeof(Add), "add")]
internal abstract record CoordinationCommand;

/// <summary>Begins an owner's life, or renews it. Answered by <see cref="Entered"/>.</summary>
/// <param name="Owner">The owner. A process that restarts, or that has expired, takes another name.</param>
/// <param name="TimeToLive">After this much log time without a <see cref="KeepAlive"/>, the owner has expired. Milliseconds,
/// more than 0.</param>
/// <param name="Address">Where the owner is; null if it does not say. Two processes cannot have one address. So the owner that
/// was there before is dead, and what it holds goes to this one when it asks for it, ahead of the line.</param>
internal sealed record Enter(string Owner, long TimeToLive, string? Address = null) : CoordinationCommand;

/// <summary>
/// Renews an owner with all that it holds. Answered by <see cref="KeptAlive"/> or <see cref="Expired"/>. One command serves all
/// of a process's locks, so that the group's work goes by processes and not by locks.
/// </summary>
/// <param name="Owner">The owner.</param>
/// <param name="Life">Which of its lives: what <see cref="Entered"/> said; 0: the one that it has.</param>
/// <param name="Token">A grant that it must still have; 0: none.</param>
internal sealed record KeepAlive(string Owner, long Life = 0, long Token = 0) : CoordinationCommand;

/// <summary>Ends an owner's life: all that it holds goes to the next in line. Answered by <see cref="Done"/>.</summary>
/// <param name="Owner">The owner. One that is unknown has left already.</param>
/// <param name="Life">Which of its lives: what <see cref="Entered"/> said; 0: the one that it has.</param>
internal sealed record Leave(string Owner, long Life = 0) : CoordinationCommand;

/// <summary>
/// Takes a permit of a resource. A lock, a lease and an election are resources with one permit. Answered by
/// <see cref="Granted"/>, <see cref="Waiting"/> or <see cref="Held"/>. The same claim again gets the same permit, or the same
/// place in line; <see cref="Outdated"/> if it is over, or if it comes late.
/// </summary>
/// <param name="Name">The resource's name.</param>
/// <param name="Owner">The owner that wants it, and is alive.</param>
/// <param name="Ticket">Tells this claim from all others of the owner, of whatever resource: each has a higher one than those
/// before. Two tasks of a process that want the same lock have two tickets, so that one waits for the other. 0: the only claim
/// of an owner that does not count, as one behind HTTP. It gets a new token each time that it asks, so that a release that comes
/// late does not end what was asked for after it.</param>
/// <param name="IsWaiting">Whether to stand in line if no permit is free.</param>
/// <param name="Permits">How many claims may hold it at a time; the same for all, as long as anybody holds it.</param>
/// <param name="Life">The number from <see cref="Entered"/>. When the <see cref="Enter"/> of a dead owner comes once more, late,
/// the owner lives again; but none of its claims do, as they name its first life. 0: any life, which then takes nothing from
/// whoever was at its address before.</param>
/// <param name="TimeToLive">With a grant the owner's time to live becomes this, if it was less. Milliseconds; 0: it
/// stays.</param>
internal sealed record Acquire(
    string Name,
    string Owner,
    long Ticket,
    bool IsWaiting = false,
    int Permits = 1,
    long Life = 0,
    long TimeToLive = 0) : CoordinationCommand;

/// <summary>
/// Ends a claim, whether it holds a permit or stands in line. Answered by <see cref="Done"/>. Claims with other tickets are not
/// touched: the command may be late, and the owner may have the resource again.
/// </summary>
/// <param name="Name">The resource's name.</param>
/// <param name="Owner">Whose claim it is.</param>
/// <param name="Ticket">The claim's ticket.</param>
/// <param name="Token">The grant that is given back, if the ticket is 0. 0: a place in line, or the grant of an owner that has
/// asked only once; for another grant the command is <see cref="Refused"/>, as it may be late.</param>
internal sealed record Release(string Name, string Owner, long Ticket, long Token = 0) : CoordinationCommand;

/// <summary>Sets the text beside a grant, such as the address of an elected leader. Answered by <see cref="Done"/>.</summary>
/// <param name="Name">The resource's name.</param>
/// <param name="Token">The token of the grant.</param>
/// <param name="Value">The text.</param>
internal sealed record Proclaim(string Name, long Token, string Value) : CoordinationCommand;

/// <summary>Adds to a counter, which begins with 0. Answered by <see cref="Counted"/>.</summary>
/// <param name="Name">The counter's name.</param>
/// <param name="Delta">The amount to add; 0 reads it.</param>
internal sealed record Add(string Name, long Delta) : CoordinationCommand;
