namespace Raft.Actors.Client;

/// <summary>The failures after which a client tries again.</summary>
internal static class RetryRule
{
    /// <summary>
    /// How many servers are asked in turn for changes that one has forgotten: a server that was sent a snapshot knows less than
    /// the others. It is more than most groups have, and few enough to be quick.
    /// </summary>
    public const int ServersToAskForChanges = 7;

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
