using Akka.Event;

namespace Raft.Actors.StateMachine.Replica.Messages;

/// <summary>
/// From the node: the leadership is about to end as planned. The receiver starts no more deliveries, and withdraws its records of
/// begun attempts (claims), which the next leader would take for evidence of a crash. It sends this message back once the
/// outcomes of the running attempts are applied.
/// </summary>
/// <param name="Term">The leader's term.</param>
/// <param name="StartedAt">Distinguishes the drains of that term.</param>
internal sealed record DrainEffects(long Term, TimeSpan StartedAt) : IDeadLetterSuppression;

/// <summary>From the node: this server keeps leading after all.</summary>
internal sealed record ResumeEffects : IDeadLetterSuppression;
