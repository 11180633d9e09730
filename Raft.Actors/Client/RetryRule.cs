namespace Raft.Actors.Client;

/// <summary>The failures after which a client tries again.</summary>
internal static class RetryRule
{
    /// <summary>Whether a request that failed so is worth another attempt.</summary>
    public static bool IsWorthARetry(RaftFailure failure, bool isRepeatable) => failure switch
    {
        { IsPermanent: true } => false,

        // Another restore has to end first, or an operator has to see the reason, and that is not for a client to wait for.
        RestoreRefused or SkipRefused => false,
        { Outcome: Outcome.NotDone } => true,
        { Outcome: Outcome.Unknown } => isRepeatable,
        _ => false,
    };
}
