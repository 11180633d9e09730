namespace Raft.AspNetCore.Gateway;

/// <summary>The outcome of a request to Raft.</summary>
internal abstract record GatewayResponse
{
    private GatewayResponse()
    {
    }

    /// <summary>A command was applied, or a read was served.</summary>
    /// <param name="Index">The command's log index, or the revision of the state that served the read.</param>
    /// <param name="Term">The command's term; 0 for a read.</param>
    /// <param name="Result">The state machine's result; empty if the result was not bytes.</param>
    public sealed record Completed(long Index, long Term, ReadOnlyMemory<byte> Result) : GatewayResponse
    {
        /// <summary>The maximum staleness of the read, or null if unknown.</summary>
        public TimeSpan? Staleness { get; init; }
    }

    /// <summary>Raft replied to a request that is not for the state machine.</summary>
    /// <param name="Reply">The reply.</param>
    public sealed record Replied(IRaftReply Reply) : GatewayResponse;

    /// <summary>Raft rejected the request, or its outcome is unknown.</summary>
    /// <param name="Failure">The failure.</param>
    public sealed record Failed(RaftFailure Failure) : GatewayResponse;

    /// <summary>Raft did not respond in time, or its response did not match the request.</summary>
    /// <param name="Error">The error message.</param>
    /// <param name="Outcome">Whether the request may have been applied.</param>
    /// <param name="TimedOut">Whether the request timed out.</param>
    public sealed record NoResponse(string Error, RaftOutcome Outcome, bool TimedOut) : GatewayResponse;
}
