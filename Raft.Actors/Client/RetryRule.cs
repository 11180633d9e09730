namespace Raft.Actors.Client;

/// <summary>Decides which failures a client retries.</summary>
internal static class RetryRule
{
    /// <summary>Returns whether a request should be retried after a failure.</summary>
    public static bool ShouldRetry(RaftFailure failure, bool isSafeToResend) => failure switch
    {
        { IsPermanent: true } => false,

        // These refusals last until another restore ends or an operator acts, and a client should not wait for that.
        RestoreRefused or SkipRefused => false,
        { Outcome: RaftOutcome.NotDone } => true,
        { Outcome: RaftOutcome.Unknown } => isSafeToResend,
        _ => false,
    };
}
