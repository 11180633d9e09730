namespace Raft.Actors.Protocol;

/// <summary>The rules of a request. Clients, mailboxes, followers and leaders all look them up here.</summary>
/// <param name="Answerer">The server that answers it.</param>
/// <param name="Effect">Its effect, and that of a second copy.</param>
/// <param name="Passing">Its way from a follower to the leader, with <c>raft.apply-on-follower = forward</c>.</param>
/// <param name="Bytes">The size of its content, where that is more than a few numbers.</param>
internal readonly record struct RequestRules(Answerer Answerer, Effect Effect, Passing Passing = Passing.Never, int Bytes = 0)
{
    /// <summary>Whether a second copy does no harm.</summary>
    public bool IsRepeatable => Effect != Effect.EachCopy;

    /// <summary>Its share of the bounds for bytes.</summary>
    public int Size => LogEntry.Overhead + Bytes;

    /// <summary>The table. Each request of the library has a row: a test sees to it.</summary>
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

        // A client brings a restore to the leader itself, so that no snapshot travels twice. The last step changes the state.
        BeginRestore => new(Answerer.Log, Effect.None),
        RestoreBlock block => new(Answerer.Log, Effect.None, Bytes: block.Bytes.Length),
        CompleteRestore => new(Answerer.Log, Effect.Once),

        VerifyLeader => new(Answerer.Leader, Effect.None),
        MembershipRequest => new(Answerer.Leader, Effect.EachCopy, Passing.Watched),
        TransferLeadership => new(Answerer.Leader, Effect.EachCopy, Passing.Unwatched),

        GetLeader or GetStatus or ReadChanges => new(Answerer.AnyServer, Effect.None),
        GetConfiguration => new(Answerer.AskedServer, Effect.None),

        // A copy may reach another server, and mean something else there.
        TakeSnapshot or ReadSnapshot or ReloadSettings or Shutdown or Bootstrap or PledgeBootstrap or DescribeServer
            or UnreadableRequest => new(Answerer.AskedServer, Effect.EachCopy),
        _ => new(Answerer.Nobody, Effect.EachCopy),
    };

    // An object of the user's is bytes only once it is encoded. A large one counts as small: the bound in number holds it.
    private static int SizeOf(object payload) => payload switch
    {
        byte[] bytes => bytes.Length,
        ReadOnlyMemory<byte> bytes => bytes.Length,
        EncodedPayload encoded => encoded.Length,
        _ => 0,
    };
}

/// <summary>The server that answers a request.</summary>
internal enum Answerer
{
    /// <summary>The request is none of the library's.</summary>
    Nobody,

    /// <summary>Every server; a client asks any.</summary>
    AnyServer,

    /// <summary>Every server, each for itself; a client asks the leader first.</summary>
    AskedServer,

    /// <summary>The leader.</summary>
    Leader,

    /// <summary>The leader, once the request has gone through its intake and the log.</summary>
    Log,
}

/// <summary>The effect of a request.</summary>
internal enum Effect
{
    /// <summary>It leaves the state as it is, answered or not.</summary>
    None,

    /// <summary>It may change the state; further copies do no harm.</summary>
    Once,

    /// <summary>Each copy may change the state.</summary>
    EachCopy,
}

/// <summary>The way of a request from a follower to the leader.</summary>
internal enum Passing
{
    /// <summary>There is none: the follower answers, if only with <see cref="NotLeader"/>.</summary>
    Never,

    /// <summary>The answer comes back through the follower, which notices when the leader is gone.</summary>
    Watched,

    /// <summary>The leader answers the client itself, also after its leadership has ended.</summary>
    Unwatched,
}
