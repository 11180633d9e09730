using Akka.Event;

namespace Raft.Actors.Protocol;

/// <summary>
/// A hint that a process is gone: its connection closed, and could not be reopened promptly. It may be false or missing, so
/// safety must never depend on it.
/// </summary>
/// <param name="Address">The address of the process's actor system.</param>
/// <param name="Attempt">Counts the attempts to reconnect, from 0. Each failure repeats the hint.</param>
internal sealed record PeerUnreachable(string Address, int Attempt) : IDeadLetterSuppression, INoSerializationVerificationNeeded;

/// <summary>
/// A hint that messages to or from a process may have been lost until now, and that it is worth sending them again. It may be
/// false or missing.
/// </summary>
/// <param name="Address">The address of the process's actor system.</param>
internal sealed record ConnectionReset(string Address) : IDeadLetterSuppression, INoSerializationVerificationNeeded;
