using System.Collections.Frozen;
using System.Text;
using Raft.Actors.Common.Logging;
using static Raft.Actors.Protocol.Serialization.MessageFormat;

namespace Raft.Actors.Protocol.Serialization;

/// <summary>
/// Maps every message and journal event to its manifest and format. A released manifest is fixed, because it is stored in
/// journals and sent by older versions. Its first letter gives the category, so that a type added by a later version can
/// still be rejected appropriately: p for peer messages, q for requests, r for replies, f for failures, j for journal events
/// and s for snapshot store rows.
/// </summary>
/// <remarks>
/// Simple requests and replies declare their fields inline (<see cref="Layout{T}"/>). Peer messages, messages with payloads
/// or lists, and all persisted types have hand-written formats. Every field is always written, and readers of network messages
/// ignore trailing bytes, so a later release can append one (CONTRIBUTING.md, How to add a field).
/// </remarks>
internal static class MessageTable
{
    /// <summary>The manifest prefix of peer messages.</summary>
    public const string PeerPrefix = "p.";

    /// <summary>The manifest prefix of requests.</summary>
    public const string RequestPrefix = "q.";

    /// <summary>
    /// Returns whether a manifest denotes a network message, including types added by later versions. Journal events and
    /// snapshot store rows use the same serializer, but must never be accepted from the network.
    /// </summary>
    public static bool IsWireManifest(ReadOnlySpan<char> manifest) => manifest is ['p' or 'q' or 'r' or 'f', '.', ..];

    /// <inheritdoc cref="IsWireManifest(ReadOnlySpan{char})" />
    public static bool IsWireManifest(ReadOnlySpan<byte> manifest) =>
        manifest is [(byte)'p' or (byte)'q' or (byte)'r' or (byte)'f', (byte)'.', ..];

    public static readonly IReadOnlyList<MessageFormat> All =
    [
        Peer<RequestPreVote>("p.pv", PeerFormat.Write, PeerFormat.ReadRequestPreVote),
        Peer<PreVoteResponse>("p.pvr", PeerFormat.Write, PeerFormat.ReadPreVoteResponse),
        Peer<RequestVote>("p.v", PeerFormat.Write, PeerFormat.ReadRequestVote),
        Peer<VoteResponse>("p.vr", PeerFormat.Write, PeerFormat.ReadVoteResponse),
        Peer<AppendEntries>(
            "p.ae", PeerFormat.Write, PeerFormat.ReadAppendEntries,
            static message => EntryFormat.SizeHint(message.Entries) + 256),
        Peer<AppendEntriesResponse>("p.aer", PeerFormat.Write, PeerFormat.ReadAppendEntriesResponse),
        Peer<RequestBootstrap>("p.rf", BootstrapFormat.Write, BootstrapFormat.ReadRequestBootstrap),
        Peer<RequestBootstrapVote>("p.rp", BootstrapFormat.Write, BootstrapFormat.ReadRequestBootstrapVote),
        Peer<BootstrapVoteResponse>("p.rpr", BootstrapFormat.Write, BootstrapFormat.ReadBootstrapVoteResponse),
        Peer<BootstrapEntryWritten>("p.bg", BootstrapFormat.Write, BootstrapFormat.ReadBootstrapEntryWritten),
        Peer<Heartbeat>("p.hb", HeartbeatFormat.Write, HeartbeatFormat.ReadHeartbeat),
        Peer<HeartbeatResponse>("p.hbr", HeartbeatFormat.Write, HeartbeatFormat.ReadResponse),
        Peer<Quiesce>("p.r", PeerFormat.Write, PeerFormat.ReadQuiesce),
        Peer<CoalescedHeartbeat>("p.p", PeerFormat.Write, PeerFormat.ReadCoalescedHeartbeat),
        Peer<TimeoutNow>("p.tn", static (ref _, _) => { }, static (ref _, header) => new TimeoutNow(header)),
        PeerWithPayload<ForwardedRequest>("p.fw", WriteForwarded, ReadForwarded),
        Peer<InstallSnapshot>(
            "p.is", SnapshotFormat.Write, SnapshotFormat.ReadInstallSnapshot, static message => message.Bytes.Length + 1024),
        Peer<InstallSnapshotResponse>("p.isr", SnapshotFormat.Write, SnapshotFormat.ReadInstallSnapshotResponse),
        Peer<StateTransferRequest>("p.sw", SnapshotFormat.Write, SnapshotFormat.ReadStateTransferRequest),
        Peer<StateChunk>(
            "p.sp", SnapshotFormat.Write, SnapshotFormat.ReadStateChunk, static message => message.Bytes.Length + 256),
        Peer<RequestReadIndex>("p.ri", ReadFormat.Write, ReadFormat.ReadRequestReadIndex),
        Peer<ReadIndexResponse>("p.rir", ReadFormat.Write, ReadFormat.ReadReadIndexResponse),

        Request<Apply>("q.a", RequestFormat.Write, static (ref reader, _) => RequestFormat.ReadApply(ref reader)),
        Request<ApplyBarrier>("q.b", (ref f, m) => new() { EnqueueTimeout = f.OptionalTime(m?.EnqueueTimeout) }),
        Request<VerifyLeader>("q.v"),
        Request<Read>("q.r", RequestFormat.Write, RequestFormat.ReadRead),
        Request<CancelRead>("q.cr", (ref f, m) => new(f.Index(m?.Id))),
        Request<GetLeader>("q.l"),
        Request<GetStatus>("q.s"),
        Request<Shutdown>(
            "q.x", static (ref _, _) => { }, static (ref _) => new Shutdown { IsRemote = true }),
        Request<RegisterSession>("q.sr", (ref f, m) => new() { EnqueueTimeout = f.OptionalTime(m?.EnqueueTimeout) }),
        Request<KeepSessionAlive>("q.sk", (ref f, m) => new(f.Index(m?.SessionId), f.Index(m?.LowestPendingSequence))),
        Request<CloseSession>("q.sc", (ref f, m) => new(f.Index(m?.SessionId))),
        Request<GetConfiguration>("q.c"),
        Request<TransferLeadership>("q.t", (ref f, m) => new(f.Server(m?.To))),
        Request<Bootstrap>("q.bs", (ref f, m) => new(f.Configuration(m?.Configuration))),
        Request<AddVoter>("q.av", MembershipFormat.AddVoter),
        Request<AddNonvoter>("q.an", MembershipFormat.AddNonvoter),
        Request<DemoteVoter>("q.dv", (ref f, m) =>
            new(f.Server(m?.Server)) { PreviousIndex = f.Index(m?.PreviousIndex), Force = f.Bool(m?.Force) }),
        Request<RemoveServer>("q.rm", (ref f, m) =>
            new(f.Server(m?.Server)) { PreviousIndex = f.Index(m?.PreviousIndex), Force = f.Bool(m?.Force) }),
        Request<TakeSnapshot>("q.ts"),
        Request<DescribeServer>("q.ds"),
        Request<DiscoveryVoteRequest>("q.pb", (ref f, m) => new(f.Server(m?.Coordinator), f.Configuration(m?.Configuration))),
        Request<ReloadSettings>("q.rs", SettingsFormat.Reload),
        Request<BeginRestore>("q.rb", RestoreFormat.Write, RestoreFormat.ReadBegin),
        Request<CancelRestore>("q.rx", (ref f, m) => new(f.Index(m?.RestoreId))),
        Request<CheckRestore>("q.rk", (ref f, m) => new(f.Index(m?.Bytes), f.OptionalText(m?.StateMachine))),
        Request<PrepareRestore>("q.ry", (ref f, m) => new(f.Index(m?.RestoreId))),
        Request<RestoreBlock>("q.rp", RestoreFormat.Write, RestoreFormat.ReadBlock),
        Request<CompleteRestore>("q.rc", RestoreFormat.Write, RestoreFormat.ReadComplete),
        Request<OpenExport>("q.eo", (ref f, m) => new(
            f.Index(m?.Export), f.Group(m?.Group), new(f.Index(m?.Verified.Term), f.Index(m?.Verified.CommitIndex)),
            f.Bytes(m?.Selection))),
        Request<ReadExport>("q.er", (ref f, m) => new(f.Index(m?.Export), f.Index(m?.Chunk))),
        Request<ReadChanges>("q.w", (ref f, m) => new(f.Index(m?.From), f.Bytes(m?.Prefix)) { Wait = f.Time(m?.Wait) }),
        Request<SkipEntry>("q.se", (ref f, m) => new(f.Index(m?.Index), f.Index(m?.Term))),
        Request<WitnessState>("q.ws", IntegrityFormat.Write, IntegrityFormat.ReadWitnessState),
        Request<ReadWitness>("q.wr", (ref f, m) => new(f.Index(m?.Index))),
        Request<EraseDeleted>("q.ed", (ref f, m) => new(f.Index(m?.Index))),
        Request<EraseResults>("q.es", (ref f, m) => new(f.Index(m?.Index))),
        Request<VerifyReplicas>("q.vr", (ref f, m) => new() { Source = f.Server(m?.Source) }),

        Reply<Applied>("r.a", ReplyFormat.Write, ReplyFormat.ReadApplied),
        Reply<ReadResult>("r.r", ReplyFormat.Write, ReplyFormat.ReadReadResult),
        Reply<LeaderVerified>("r.v", (ref f, m) => new(f.Index(m?.Term), f.Index(m?.CommitIndex))),
        Reply<LeaderInfo>("r.l", (ref f, m) => new(f.Index(m?.Term), f.Server(m?.LeaderId), f.OptionalText(m?.LeaderAddress))
        {
            IsPartitioned = f.Bool(m?.IsPartitioned),
            Contract = f.Bool(m?.Contract is not null) ? new(f.Text(m?.Contract!.Name), f.Types(m?.Contract!.Requests)) : null,
        }),
        Reply<RaftStatus>("r.s", ReplyFormat.Write, ReplyFormat.ReadRaftStatus),
        Reply<ShutdownComplete>("r.x"),
        Reply<SessionRegistered>("r.sr", (ref f, m) => new(f.Index(m?.SessionId), f.Time(m?.Timeout), f.Int(m?.MaxResults))),
        Reply<SessionKeptAlive>("r.sk", (ref f, m) => new(f.Index(m?.SessionId))),
        Reply<SessionClosed>("r.sc", (ref f, m) => new(f.Index(m?.SessionId))),
        Reply<LeadershipTransferred>("r.t", (ref f, m) => new(f.Server(m?.LeaderId), f.Index(m?.Term))),
        Reply<ConfigurationInfo>("r.c", MembershipFormat.Write, MembershipFormat.ReadConfigurationInfo),
        Reply<ConfigurationChanged>("r.cc", (ref f, m) => new(f.Index(m?.Index), f.Configuration(m?.Configuration))),
        Reply<SnapshotTaken>("r.ts", (ref f, m) => new(f.Index(m?.Index), f.Index(m?.Term), f.Index(m?.Size))),
        Reply<ServerDescription>("r.ds", MembershipFormat.Description),
        Reply<DiscoveryVoteGranted>("r.pb", (ref f, m) => new(f.Server(m?.ServerId), f.Server(m?.Coordinator))),
        Reply<SettingsReloaded>("r.rs", (ref f, m) => new(SettingsFormat.Reload(ref f, m?.InForce))),
        Reply<RestoreBegun>("r.rb", (ref f, m) => new(f.Index(m?.RestoreId), f.Index(m?.Offset))),
        Reply<RestoreCancelled>("r.rx"),
        Reply<RestoreRoom>("r.rk", (ref f, m) =>
            new(f.Index(m?.NeededBytes), f.OptionalSigned(m?.AvailableBytes), f.Index(m?.DiskBytes), f.Int(m?.MaxCommandBytes))),
        Reply<RestorePreparing>("r.rg", (ref f, m) => new(f.Index(m?.Progress))),
        Reply<RestorePrepared>("r.ry"),
        Reply<RestoreBlockAccepted>("r.rp", (ref f, m) => new(f.Index(m?.RestoreId), f.Index(m?.Offset))),
        Reply<SnapshotRestored>("r.rc", RestoreFormat.Write, RestoreFormat.ReadRestored),
        Reply<ExportChunk>("r.e", (ref f, m) =>
            new(f.Index(m?.Index), f.Int(m?.Version), f.Bytes(m?.Bytes), f.Checksum(m?.Checksum), f.Bool(m?.IsLast))
            {
                StateMachine = f.Text(m?.StateMachine),
                LogTime = f.Index(m?.LogTime),
            }),
        Reply<ChangesRead>("r.w", WatchFormat.Write, WatchFormat.ReadChangesRead),
        Reply<StateWitnessed>("r.ws", (ref f, m) => new(f.Index(m?.Index), f.Index(m?.Term), f.Configuration(m?.Configuration))),
        Reply<WitnessReport>("r.wr", IntegrityFormat.Write, IntegrityFormat.ReadWitnessReport),
        Reply<ErasureProgress>("r.ed", (ref f, m) => new(f.OptionalText(m?.Pending))),
        Reply<EntrySkipped>("r.se", (ref f, m) => new(f.Index(m?.Index), f.Index(m?.Term), f.Index(m?.At))),

        Reply<NotLeader>("f.nl", (ref f, m) => new(f.Server(m?.LeaderId), f.OptionalText(m?.LeaderAddress))),
        Reply<EnqueueTimedOut>("f.et", (ref f, m) => new(f.Time(m?.Waited))),
        Reply<Overloaded>("f.ol", (ref f, m) => new(f.SignedInt(m?.InFlight), f.Time(m?.RetryAfter))),
        Reply<TooLarge>("f.tl", (ref f, m) => new(f.Signed(m?.Size), f.Signed(m?.Limit))
        {
            IsResult = f.Bool(m?.IsResult),
            Outcome = f.Outcome(m?.Outcome),
        }),
        Reply<InvalidRequest>("f.ir", (ref f, m) => new(f.Text(m?.Reason))),
        Reply<LeadershipLost>("f.ll", (ref f, m) => new(f.Index(m?.Index), f.Index(m?.Term))),
        Reply<LeaderGone>("f.lg", (ref f, m) => new(f.Server(m?.Leader), f.Index(m?.Term))),
        Reply<LeadershipTransferInProgress>("f.lt"),
        Reply<StorageFailed>("f.st", (ref f, m) => new(f.Text(m?.Reason), f.Outcome(m?.Outcome))),
        Reply<StateMachineFailed>("f.sm", (ref f, m) => new(f.Index(m?.Index), f.Text(m?.Reason), f.Outcome(m?.Outcome))
        {
            ExceptionType = f.OptionalText(m?.ExceptionType),
            Details = f.OptionalText(m?.Details),
        }),
        Reply<ShuttingDown>("f.sd", (ref f, m) => new(f.Outcome(m?.Outcome))),
        Reply<Unavailable>("f.un", (ref f, m) => new(f.Text(m?.Reason))),
        Reply<CommandNotSupported>("f.cu", (ref f, m) => new(f.Text(m?.Reason))),
        Reply<CommandOutOfOrder>("f.oo", (ref f, m) => new(f.Text(m?.Reason))),
        Reply<SessionExpired>("f.se", (ref f, m) => new(f.Index(m?.SessionId))),
        Reply<SessionLimitReached>("f.sl", (ref f, m) => new(f.Text(m?.Reason))),
        Reply<DeadlineExceeded>("f.dp", (ref f, m) => new(f.Outcome(m?.Outcome), f.Int(m?.Attempts), f.Text(m?.Reason))),
        Reply<ResultNotRetained>("f.an", (ref f, m) => new(f.Index(m?.SessionId), f.Index(m?.Sequence), f.Outcome(m?.Outcome))),
        Reply<LeadershipTransferFailed>("f.tf", (ref f, m) =>
            new(f.Text(m?.Reason), f.Outcome(m?.Outcome)) { IsRedundant = f.Bool(m?.IsRedundant) }),
        Reply<ConfigurationRefused>("f.cr", (ref f, m) => new(f.Text(m?.Reason)) { IsRedundant = f.Bool(m?.IsRedundant) }),
        Reply<SnapshotNotTaken>("f.ns", (ref f, m) => new(f.Text(m?.Reason)) { IsRedundant = f.Bool(m?.IsRedundant) }),
        Reply<RestoreRefused>("f.rr", (ref f, m) =>
            new(f.Text(m?.Reason), f.Outcome(m?.Outcome)) { IsBusy = f.Bool(m?.IsBusy) }),
        Reply<ReadTimedOut>("f.rt", (ref f, m) => new(f.Time(m?.Waited))),
        Reply<TooStale>("f.ts", (ref f, m) => new(f.OptionalTime(m?.Staleness), f.Time(m?.MaxStaleness))),
        Reply<SnapshotNotFound>("f.nf", (ref f, m) => new(f.Text(m?.Reason))),
        Reply<ChangesCompacted>("f.cf", (ref f, m) => new(f.Index(m?.CompactedIndex))),
        Reply<SkipRefused>("f.sr", (ref f, m) => new(f.Text(m?.Reason))),
        Reply<CommandSkipped>("f.cs", (ref f, m) => new(f.Index(m?.Index))),
        Reply<CommandFailed>("f.hf", (ref f, m) => new(f.Text(m?.ExceptionType), f.Text(m?.Reason))
        {
            Details = f.OptionalText(m?.Details),
        }),
        Reply<IdempotencyConflict>("f.ic", (ref f, m) => new(f.Text(m?.Reason), f.Outcome(m?.Outcome))),
        Reply<OutboxFull>("f.of", (ref f, m) => new(f.Index(m?.Messages), f.Index(m?.Bytes))),
        Reply<QuotaExceeded>("f.qe", (ref f, m) => new(f.Signed(m?.UsedBytes), f.Signed(m?.AddedBytes), f.Signed(m?.QuotaBytes))),
        Reply<DiskFull>("f.df", (ref f, m) => new(f.Server(m?.Server), f.Index(m?.FreeBytes), f.Index(m?.ReserveBytes))),

        JournalEvent<HardStateChanged>(
            "j.h", JournalFormat.Write, JournalFormat.ReadHardStateChanged, static _ => 0),
        JournalEvent<JournalIdentified>(
            "j.id", JournalFormat.Write, JournalFormat.ReadJournalIdentified, static _ => 0),
        JournalEvent<SurvivorSeen>("j.sv", JournalFormat.Write, JournalFormat.ReadSurvivorSeen, static _ => 0),
        JournalEvent<EntriesAppended>(
            "j.e", JournalFormat.Write, JournalFormat.ReadEntriesAppended,
            static message => EntryFormat.SizeHint(message.Entries)),
        JournalEvent<SafetyBroken>(
            "j.x", JournalFormat.Write, JournalFormat.ReadSafetyBroken, static message => message.Reason.Length),
        JournalEvent<SafetyRestored>("j.xr", JournalFormat.Write, JournalFormat.ReadSafetyRestored, static _ => 0),
        JournalEvent<SnapshotBegun>("j.sb", SnapshotFormat.Write, SnapshotFormat.ReadBegun, static _ => 0),
        JournalEvent<SnapshotCompleted>("j.sc", SnapshotFormat.Write, SnapshotFormat.ReadCompleted, static _ => 0),

        SnapshotRecord<SnapshotChunk>(
            "s.c", SnapshotFormat.Write, SnapshotFormat.ReadChunk, static message => message.Bytes.Length + 64),
    ];

    public static readonly FrozenDictionary<Type, MessageFormat> ByType = All.ToFrozenDictionary(static format => format.Type);

    public static readonly FrozenDictionary<string, MessageFormat> ByManifest =
        All.ToFrozenDictionary(static format => format.Manifest, StringComparer.Ordinal);

    private static readonly Dictionary<string, MessageFormat>.AlternateLookup<ReadOnlySpan<char>> ByText =
        new Dictionary<string, MessageFormat>(ByManifest, StringComparer.Ordinal).GetAlternateLookup<ReadOnlySpan<char>>();

    /// <summary>Converts an ASCII manifest to a string, without allocating if the manifest is known.</summary>
    public static string DecodeManifest(ReadOnlySpan<byte> manifest)
    {
        Span<char> text = stackalloc char[8];
        return manifest.Length <= text.Length
            && ByText.TryGetValue(text[..Encoding.Latin1.GetChars(manifest, text)], out var format)
                ? format.Manifest
                : Encoding.UTF8.GetString(manifest);
    }

    /// <summary>
    /// Deserializes a request. An invalid one becomes an <see cref="UnreadableRequest"/>, so that the node can still respond.
    /// </summary>
    public static IRaftRequest ReadRequest(string manifest, ReadOnlyMemory<byte> bytes, PayloadCodec codec)
    {
        if (!ByManifest.TryGetValue(manifest, out var format) || !typeof(IRaftRequest).IsAssignableFrom(format.Type))
        {
            return new UnreadableRequest($"this version of RaftAkka does not support the request '{LogText.Sanitize(manifest)}'");
        }

        try
        {
            var reader = new WireReader(bytes);
            return (IRaftRequest)format.Read(ref reader, codec);
        }
        catch (Exception failure) when (failure is MalformedMessageException or PayloadException)
        {
            return new UnreadableRequest($"failed to deserialize {format.Type.Name}: {LogText.Sanitize(failure.Message)}");
        }
    }

    private static void WriteForwarded(ref WireWriter writer, ForwardedRequest message, PayloadCodec codec)
    {
        if (!ByType.TryGetValue(message.Request.GetType(), out var format))
        {
            throw new ArgumentException($"{message.Request.GetType().Name} has no wire format", nameof(message));
        }

        writer.Text(format.Manifest);
        var start = writer.BeginBlock();
        format.Write(ref writer, message.Request, codec);
        writer.EndBlock(start);
        writer.Bool(message.Position is not null);
        if (message.Position is { } position)
        {
            writer.Index(position.Incarnation);
            writer.Index(position.Number);
        }
    }

    private static ForwardedRequest ReadForwarded(ref WireReader reader, PeerHeader header, PayloadCodec codec) =>
        new(header, ReadRequest(reader.Text(), reader.Block(), codec))
        {
            Position = reader.Bool() ? new ForwardPosition(reader.Index(), reader.Index()) : null,
        };
}
