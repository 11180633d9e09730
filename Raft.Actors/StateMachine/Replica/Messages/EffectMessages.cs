using Akka.Event;

namespace Raft.Actors.StateMachine.Replica.Messages;

/// <summary>From the node: start no deliveries, withdraw all claims, and send this back once the outcomes are applied.</summary>
/// <param name="Term">The leader's term.</param>
/// <param name="StartedAt">Distinguishes the drains of that term.</param>
internal sealed record DrainEffects(long Term, TimeSpan StartedAt) : IDeadLetterSuppression;

/// <summary>From the node: this server keeps leading after all.</summary>
internal sealed record ResumeEffects : IDeadLetterSuppression;
