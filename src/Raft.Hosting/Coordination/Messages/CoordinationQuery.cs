using System.Text.Json.Serialization;

namespace Raft.Coordination.Messages;

/// <summary>A question that changes nothing.</summary>
[JsonDerivedType(typeof(Inspect), "inspect")]
internal abstract record CoordinationQuery;

/// <summary>The holders of a resource. Answered by <see cref="ResourceInfo"/>.</summary>
/// <param name="Name">The resource's name.</param>
internal sealed record Inspect(string Name) : CoordinationQuery;

/// <summary>A resource.</summary>
/// <param name="Holders">Its holders, in the order of their tokens; none if it is free.</param>
/// <param name="Waiting">The waiting owners, the next one first.</param>
public sealed record ResourceInfo(IReadOnlyList<Holder> Holders, IReadOnlyList<Claim> Waiting);

/// <summary>An owner that wants a permit.</summary>
/// <param name="Owner">The owner.</param>
/// <param name="Ticket">Which of its claims it is.</param>
public sealed record Claim(string Owner, long Ticket);

/// <summary>An owner that has a permit.</summary>
/// <param name="Claim">The claim.</param>
/// <param name="Token">The grant's token.</param>
/// <param name="Value">The value that the owner has proclaimed; null if nothing.</param>
public sealed record Holder(Claim Claim, long Token, string? Value = null);
