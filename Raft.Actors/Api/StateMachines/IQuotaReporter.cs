namespace Raft;

/// <summary>Lets a built-in state machine report the use of its quota to metrics and health checks.</summary>
internal interface IQuotaReporter
{
    /// <summary>The current level; null if the state machine has no quota. It is read after each batch of commands.</summary>
    QuotaLevel? Quota { get; }
}
