namespace Raft.Actors.Protocol;

/// <summary>
/// The routing, retry and size properties of a request. Clients, mailboxes, followers and leaders all look them up here.
/// </summary>
/// <param name="Answerer">The server that handles the request.</param>
/// <param name="Effect">Whether the request changes state, and whether it is idempotent.</param>
/// <param name="Passing">How a follower forwards it to the leader when <c>raft.apply-on-follower = forward</c>.</param>
/// <param name="Bytes">The payload size in bytes; 0 for a request that holds only a few numbers.</param>
internal readonly record struct RequestRules(Answerer Answerer, Effect Effect, Passing Passing = Passing.Never, int Bytes = 0)
{
    /// <summary>Whether the request is idempotent, and therefore safe to retry.</summary>
    public bool IsRepeatable => Effect != Effect.EachCopy;

    /// <summary>The number of bytes that the request counts toward size limits.</summary>
    public int Size => LogEntry.Overhead + Bytes;

    /// <summary>Returns the rules for a request. A test ensures that every request type of the library is listed.</summary>
    public static RequestRules Of(IRaftRequest request) => request switch
    {
        Apply apply => new(
            Answerer.Log, apply.Session is null ? Effect.EachCopy : Effect.Once, Passing.Watched,
            SizeOf(apply.Command) + apply.Extensions.Length),
        Read { Consistency: ReadConsistency.Stale or ReadConsistency.Follower or ReadConsistency.Bounded } read =>
            new(Answerer.AnyServer, Effect.None, Bytes: SizeOf(read.Query)),
        Read read => new(Answerer.Leader, Effect.None, Passing.Watched, SizeOf(read.Query)),
        ApplyBarrier => new(Answerer.Log, Effect.None, Passing.Watched),
        RegisterSession or KeepSessionAlive or CloseSession => new(Answerer.Log, Effect.Once, Passing.Watched),
        VerifyReplicas => new(Answerer.Log, Effect.Once, Passing.Watched),
        SkipEntry => new(Answerer.Log, Effect.EachCopy, Passing.Watched),

        // The client sends a restore directly to the leader, so the snapshot is not transmitted twice. Only the last step
        // changes the state.
        BeginRestore => new(Answerer.Log, Effect.None),
        RestoreBlock block => new(Answerer.Log, Effect.None, Bytes: block.Bytes.Length),
        CompleteRestore => new(Answerer.Log, Effect.Once),

        VerifyLeader => new(Answerer.Leader, Effect.None),
        MembershipRequest => new(Answerer.Leader, Effect.EachCopy, Passing.Watched),
        TransferLeadership => new(Answerer.Leader, Effect.EachCopy, Passing.Unwatched),

        GetLeader or GetStatus or ReadChanges => new(Answerer.AnyServer, Effect.None),
        GetConfiguration => new(Answerer.AskedServer, Effect.None),

        // A retry may reach a different server, where it would have a different effect.
        TakeSnapshot or ReadSnapshot or ReloadSettings or Shutdown or Bootstrap or PledgeBootstrap or DescribeServer
            or UnreadableRequest => new(Answerer.AskedServer, Effect.EachCopy),
        _ => new(Answerer.Nobody, Effect.EachCopy),
    };

    // An application object's size is unknown until it is encoded, so it counts as 0 bytes. The limit on the number of
    // requests still applies.
    private static int SizeOf(object payload) => payload switch
    {
        byte[] bytes => bytes.Length,
        ReadOnlyMemory<byte> bytes => bytes.Length,
        EncodedPayload encoded => encoded.Length,
        _ => 0,
    };
}

/// <summary>Identifies the server that handles a request.</summary>
internal enum Answerer
{
    /// <summary>No server: the request type is not one of the library's.</summary>
    Nobody,

    /// <summary>Any server; a client may pick any.</summary>
    AnyServer,

    /// <summary>The addressed server, on its own behalf; a client tries the leader first.</summary>
    AskedServer,

    /// <summary>The leader.</summary>
    Leader,

    /// <summary>The leader, after the request has passed admission control and gone through the log.</summary>
    Log,
}

/// <summary>The effect of a request on the state, which determines whether it can be retried.</summary>
internal enum Effect
{
    /// <summary>The request never changes the state, whether or not it completes.</summary>
    None,

    /// <summary>The request may change the state, but duplicates have no further effect.</summary>
    Once,

    /// <summary>Every duplicate of the request may change the state again.</summary>
    EachCopy,
}

/// <summary>The ways in which a follower forwards a request to the leader.</summary>
internal enum Passing
{
    /// <summary>The request is not forwarded. The follower responds itself, possibly with <see cref="NotLeader"/>.</summary>
    Never,

    /// <summary>The response returns through the follower, which detects the loss of the leader.</summary>
    Watched,

    /// <summary>The leader responds to the client directly, even after it has stepped down.</summary>
    Unwatched,
}
