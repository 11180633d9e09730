using System.Text.Json.Serialization;

namespace Raft.Coordination.Messages;

/// <summary>An answer of a <see cref="Coordinator"/>.</summary>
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
internal abstract record CoordinationAnswer;

/// <summary>The owner lives.</summary>
/// <param name="TimeToLive">For at least this long, counted from when it sent the command. Milliseconds.</param>
/// <param name="Life">Tells this life from others under the same name; more than 0.</param>
internal sealed record Entered(long TimeToLive, long Life) : CoordinationAnswer;

/// <summary>The owner lives on.</summary>
/// <param name="TimeToLive">For at least this long, counted from when it sent the command. Milliseconds.</param>
internal sealed record KeptAlive(long TimeToLive) : CoordinationAnswer;

/// <summary>It is as was asked for.</summary>
internal sealed record Done : CoordinationAnswer;

/// <summary>The claim has a permit.</summary>
/// <param name="Token">
/// A number that is higher than that of every grant before, of whatever resource. Send it along to what the permit protects, and
/// have that refuse whoever comes with a lower one than it has seen. Then an owner that stood still, and does not know that its
/// time is over, does no harm.
/// </param>
internal sealed record Granted(long Token) : CoordinationAnswer;

/// <summary>The claim stands in line.</summary>
/// <param name="Ahead">How many are ahead of it.</param>
/// <param name="NextExpiry">In how many milliseconds of log time the first of the holders expires, if it is not renewed.</param>
internal sealed record Waiting(int Ahead, long NextExpiry) : CoordinationAnswer;

/// <summary>Others have all permits, and the claim was not to wait.</summary>
/// <param name="Owner">One of them.</param>
internal sealed record Held(string Owner) : CoordinationAnswer;

/// <summary>
/// The owner has used a higher ticket already, and this one neither holds nor waits. It may be a claim that has ended, in a
/// message that comes late: to grant it would give a lock to nobody. An owner that still wants it takes a new ticket.
/// </summary>
internal sealed record Outdated : CoordinationAnswer;

/// <summary>A counter's value.</summary>
/// <param name="Value">The value after the command.</param>
internal sealed record Counted(long Value) : CoordinationAnswer;

/// <summary>Nothing has changed, and the same command would be refused again.</summary>
/// <param name="Reason">The problem and its remedy.</param>
internal sealed record Refused(string Reason) : CoordinationAnswer;

/// <summary>
/// The owner or the grant is over, or never was. An owner that has expired has lost all that it held, and begins anew under
/// another name.
/// </summary>
internal sealed record Expired : CoordinationAnswer;
