namespace Raft.Actors.Client;

/// <summary>Decides which failures a client retries.</summary>
internal static class RetryRule
{
    /// <summary>Returns whether a request should be retried after a failure.</summary>
    public static bool IsWorthARetry(RaftFailure failure, bool isRepeatable) => failure switch
    {
        { IsPermanent: true } => false,

        // These need another restore to end or an operator to act, which a client should not wait for.
        RestoreRefused or SkipRefused => false,
        { Outcome: Outcome.NotDone } => true,
        { Outcome: Outcome.Unknown } => isRepeatable,
        _ => false,
    };
}
