namespace Raft.Actors.Protocol;

/// <summary>
/// The routing, retry and size properties of a request. Clients, mailboxes, followers and leaders all look them up here.
/// </summary>
/// <param name="ServedBy">The server that handles the request.</param>
/// <param name="Effect">Whether the request changes state, and whether it is idempotent.</param>
/// <param name="Forwarding">How a follower forwards it to the leader, if its settings or the request say so.</param>
/// <param name="Bytes">The payload size in bytes; 0 for a request that holds only a few numbers.</param>
internal readonly record struct RequestRules(
    ServedBy ServedBy, RequestEffect Effect, ForwardingMode Forwarding = ForwardingMode.Never, int Bytes = 0)
{
    /// <summary>Whether the request is idempotent, and therefore safe to retry.</summary>
    public bool IsIdempotent => Effect != RequestEffect.NonIdempotent;

    /// <summary>The number of bytes that the request counts toward size limits.</summary>
    public int Size => LogEntry.Overhead + Bytes;

    /// <summary>Returns the rules for a request. A test ensures that every request type of the library is listed.</summary>
    public static RequestRules Of(IRaftRequest request) => request switch
    {
        Apply apply => new(
            ServedBy.Log, apply.Session is null ? RequestEffect.NonIdempotent : RequestEffect.Idempotent, ForwardingMode.Tracked,
            SizeOf(apply.Command) + apply.Extensions.Length),
        Read { Consistency: ReadConsistency.Stale or ReadConsistency.Follower or ReadConsistency.Bounded } read =>
            new(ServedBy.AnyServer, RequestEffect.None, Bytes: SizeOf(read.Query)),
        Read read => new(ServedBy.Leader, RequestEffect.None, ForwardingMode.Tracked, SizeOf(read.Query)),
        ApplyBarrier => new(ServedBy.Log, RequestEffect.None, ForwardingMode.Tracked),
        RegisterSession or KeepSessionAlive or CloseSession or EraseResults =>
            new(ServedBy.Log, RequestEffect.Idempotent, ForwardingMode.Tracked),
        WitnessState => new(ServedBy.Log, RequestEffect.None),
        VerifyReplicas or FinishUpgrade => new(ServedBy.Log, RequestEffect.Idempotent, ForwardingMode.Tracked),
        SkipEntry => new(ServedBy.Log, RequestEffect.NonIdempotent, ForwardingMode.Tracked),

        // The client sends a restore directly to the leader, so the snapshot is not transmitted twice. Only the last step
        // changes the state.
        BeginRestore or CancelRestore => new(ServedBy.Log, RequestEffect.None),
        RestoreBlock block => new(ServedBy.Log, RequestEffect.None, Bytes: block.Bytes.Length),
        CompleteRestore => new(ServedBy.Log, RequestEffect.Idempotent),

        VerifyLeader => new(ServedBy.Leader, RequestEffect.None),
        ChangePhase => new(ServedBy.Leader, RequestEffect.Idempotent),
        MembershipRequest => new(ServedBy.Leader, RequestEffect.NonIdempotent, ForwardingMode.Tracked),
        TransferLeadership transfer => new(
            ServedBy.Leader, RequestEffect.NonIdempotent,
            transfer.MayBeForwarded ? ForwardingMode.Tracked : ForwardingMode.Untracked),

        // These want the leader's own response, also from behind a cut link.
        GetLeader { MayBeForwarded: true } or GetStatus { MayBeForwarded: true } =>
            new(ServedBy.Leader, RequestEffect.None, ForwardingMode.Tracked),
        GetLeader or GetStatus or ReadChanges => new(ServedBy.AnyServer, RequestEffect.None),
        GetConfiguration or CheckRestore or PrepareRestore or WakeArchiver => new(ServedBy.AddressedServer, RequestEffect.None),

        OpenExport => new(ServedBy.AddressedServer, RequestEffect.None),
        ReadExport or ReadWitness or EraseDeleted or CancelRead => new(ServedBy.AddressedServer, RequestEffect.None),

        // These requests act on the server that receives them. A retry may reach a different server, so they count as
        // non-idempotent.
        TakeSnapshot or ReloadSettings or Shutdown or Bootstrap or DiscoveryVoteRequest or DescribeServer
            or UnreadableRequest => new(ServedBy.AddressedServer, RequestEffect.NonIdempotent),
        _ => new(ServedBy.Unknown, RequestEffect.NonIdempotent),
    };

    /// <summary>Returns about how many bytes a command or query has; 0 for an object that is not encoded yet.</summary>
    public static int SizeOf(object? payload) => payload switch
    {
        byte[] bytes => bytes.Length,
        ReadOnlyMemory<byte> bytes => bytes.Length,
        EncodedPayload encoded => encoded.Length,
        CapturedObject captured => captured.Payload.Length,
        string text => text.Length,
        _ => 0,
    };
}

/// <summary>Identifies the server that handles a request.</summary>
internal enum ServedBy
{
    /// <summary>No server: the request type is not one of the library's.</summary>
    Unknown,

    /// <summary>Any server can handle the request, so the client may pick one freely.</summary>
    AnyServer,

    /// <summary>The server that receives the request handles it on its own behalf. A client tries the leader first.</summary>
    AddressedServer,

    /// <summary>The leader handles the request without appending it to the log as a proposal.</summary>
    Leader,

    /// <summary>The leader handles the request by passing it through admission control and appending it to the log.</summary>
    Log,
}

/// <summary>The effect of a request on the state, which determines whether it can be retried.</summary>
internal enum RequestEffect
{
    /// <summary>The request never changes the state, whether or not it completes.</summary>
    None,

    /// <summary>The request may change the state, but duplicates have no further effect.</summary>
    Idempotent,

    /// <summary>Every duplicate of the request may change the state again.</summary>
    NonIdempotent,
}

/// <summary>The ways in which a follower forwards a request to the leader.</summary>
internal enum ForwardingMode
{
    /// <summary>The request is not forwarded. The follower responds itself, possibly with <see cref="NotLeader"/>.</summary>
    Never,

    /// <summary>The response returns through the follower, which detects the loss of the leader.</summary>
    Tracked,

    /// <summary>The leader responds to the client directly, even after it has stepped down.</summary>
    Untracked,
}
