using System.Collections.Frozen;
using System.Text;
using Raft.Actors.Common.Logging;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;
using static Raft.Actors.Protocol.Wire.MessageFormat;

namespace Raft.Actors.Protocol.Wire;

/// <summary>
/// Maps every message and journal event to its manifest and format. A released manifest is fixed, because it is stored in
/// journals and sent by older versions. Its first letter gives the category, so that a type added by a later version can
/// still be rejected appropriately: p for peer messages, q for requests, r for replies, f for failures, j for journal events
/// and s for snapshot store rows.
/// </summary>
/// <remarks>
/// A row with only a manifest gets its format from the record's declaration (<see cref="RecordFormat"/>). Hand-written formats
/// remain for what is hot, carries bulk data or is also stored. Every field is always written, and a reader ignores the fields
/// that a later release has appended to a network message (docs/internals/protocol-changes.md, How to add a field).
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
        Peer<RequestPreVote>("p.pv"),
        Peer<PreVoteResponse>("p.pvr"),
        Peer<RequestVote>("p.v"),
        Peer<VoteResponse>("p.vr"),
        Peer<AppendEntries>(
            "p.ae", PeerFormat.Write, PeerFormat.ReadAppendEntries,
            static message => EntryFormat.SizeHint(message.Entries) + 256),
        Peer<AppendEntriesResponse>("p.aer", PeerFormat.Write, PeerFormat.ReadAppendEntriesResponse),
        Peer<RequestBootstrap>("p.rf"),
        Peer<RequestBootstrapVote>("p.rp"),
        Peer<BootstrapVoteResponse>("p.rpr"),
        Peer<BootstrapEntryWritten>("p.bg"),
        Peer<Heartbeat>("p.hb", HeartbeatFormat.Write, HeartbeatFormat.ReadHeartbeat),
        Peer<HeartbeatResponse>("p.hbr", HeartbeatFormat.Write, HeartbeatFormat.ReadResponse),
        Peer<TimeoutNow>("p.tn"),
        PeerWithPayload<ForwardedRequest>("p.fw", WriteForwarded, ReadForwarded),
        Peer<InstallSnapshot>(
            "p.is", SnapshotFormat.Write, SnapshotFormat.ReadInstallSnapshot, static message => message.Bytes.Length + 1024),
        Peer<InstallSnapshotResponse>("p.isr"),
        Peer<StateTransferRequest>("p.sw"),
        Peer<StateChunk>(
            "p.sp", SnapshotFormat.Write, SnapshotFormat.ReadStateChunk, static message => message.Bytes.Length + 256),
        Peer<RequestReadIndex>("p.ri"),
        Peer<ReadIndexResponse>("p.rir"),

        Request<Apply>("q.a", RequestFormat.Write, static (ref reader, _) => RequestFormat.ReadApply(ref reader)),
        Request<ApplyBarrier>("q.b"),
        Request<VerifyLeader>("q.v"),
        Request<Read>("q.r", RequestFormat.Write, RequestFormat.ReadRead),
        Request<CancelRead>("q.cr"),
        Request<GetLeader>("q.l"),
        Request<GetStatus>("q.s"),
        Request<Shutdown>(
            "q.x", static (ref _, _) => { }, static (ref _) => new Shutdown { IsRemote = true }),
        Request<RegisterSession>("q.sr"),
        Request<KeepSessionAlive>("q.sk"),
        Request<CloseSession>("q.sc"),
        Request<GetConfiguration>("q.c"),
        Request<TransferLeadership>("q.t"),
        Request<Bootstrap>("q.bs"),
        Request<AddVoter>("q.av"),
        Request<AddNonvoter>("q.an"),
        Request<DemoteVoter>("q.dv"),
        Request<RemoveServer>("q.rm"),
        Request<TakeSnapshot>("q.ts"),
        Request<DescribeServer>("q.ds"),
        Request<DiscoveryVoteRequest>("q.pb"),
        Request<ReloadSettings>("q.rs"),
        Request<BeginRestore>("q.rb", RestoreFormat.Write, RestoreFormat.ReadBegin),
        Request<CancelRestore>("q.rx"),
        Request<CheckRestore>("q.rk"),
        Request<PrepareRestore>("q.ry"),
        Request<RestoreBlock>("q.rp", RestoreFormat.Write, RestoreFormat.ReadBlock),
        Request<CompleteRestore>("q.rc", RestoreFormat.Write, RestoreFormat.ReadComplete),
        Request<ChangePhase>("q.og"),
        Request<WakeArchiver>("q.wa"),
        Request<OpenExport>("q.eo"),
        Request<ReadExport>("q.er"),
        Request<ReadChanges>("q.w"),
        Request<SkipEntry>("q.se"),
        Request<WitnessState>("q.ws", IntegrityFormat.Write, IntegrityFormat.ReadWitnessState),
        Request<ReadWitness>("q.wr"),
        Request<EraseDeleted>("q.ed"),
        Request<EraseResults>("q.es"),
        Request<VerifyReplicas>("q.vr"),
        Request<FinishUpgrade>("q.fu"),

        Reply<Applied>("r.a", ReplyFormat.Write, ReplyFormat.ReadApplied),
        Reply<ReadResult>("r.r", ReplyFormat.Write, ReplyFormat.ReadReadResult),
        Reply<LeaderVerified>("r.v"),
        Reply<LeaderInfo>("r.l"),
        Reply<RaftStatus>("r.s"),
        Reply<ShutdownComplete>("r.x"),
        Reply<SessionRegistered>("r.sr"),
        Reply<SessionKeptAlive>("r.sk"),
        Reply<SessionClosed>("r.sc"),
        Reply<LeadershipTransferred>("r.t"),
        Reply<ConfigurationInfo>("r.c"),
        Reply<ConfigurationChanged>("r.cc"),
        Reply<SnapshotTaken>("r.ts"),
        Reply<ServerDescription>("r.ds"),
        Reply<DiscoveryVoteGranted>("r.pb"),
        Reply<SettingsReloaded>("r.rs"),
        Reply<RestoreBegun>("r.rb"),
        Reply<RestoreCancelled>("r.rx"),
        Reply<RestoreRoom>("r.rk"),
        Reply<RestorePreparing>("r.rg"),
        Reply<RestorePrepared>("r.ry"),
        Reply<RestoreBlockAccepted>("r.rp"),
        Reply<SnapshotRestored>("r.rc", RestoreFormat.WriteResponse, RestoreFormat.ReadResponse),
        Reply<ExportChunk>("r.e", static message => message.Bytes.Length + 256),
        Reply<ChangesRead>("r.w", WatchFormat.Write, WatchFormat.ReadChangesRead),
        Reply<StateWitnessed>("r.ws"),
        Reply<WitnessReport>("r.wr"),
        Reply<ErasureProgress>("r.ed"),
        Reply<EntrySkipped>("r.se"),

        Reply<NotLeader>("f.nl"),
        Reply<EnqueueTimedOut>("f.et"),
        Reply<Overloaded>("f.ol"),
        Reply<TooLarge>("f.tl"),
        Reply<InvalidRequest>("f.ir"),
        Reply<LeadershipLost>("f.ll"),
        Reply<LeaderGone>("f.lg"),
        Reply<LeadershipTransferInProgress>("f.lt"),
        Reply<StorageFailed>("f.st"),
        Reply<StateMachineFailed>("f.sm"),
        Reply<ShuttingDown>("f.sd"),
        Reply<Unavailable>("f.un"),
        Reply<CommandNotSupported>("f.cu"),
        Reply<CommandOutOfOrder>("f.oo"),
        Reply<SessionExpired>("f.se"),
        Reply<SessionLimitReached>("f.sl"),
        Reply<DeadlineExceeded>("f.dp"),
        Reply<ResultNotRetained>("f.an"),
        Reply<LeadershipTransferFailed>("f.tf"),
        Reply<ConfigurationRefused>("f.cr"),
        Reply<SnapshotNotTaken>("f.ns"),
        Reply<RestoreRefused>("f.rr"),
        Reply<ReadTimedOut>("f.rt"),
        Reply<TooStale>("f.ts"),
        Reply<SnapshotNotFound>("f.nf"),
        Reply<ChangesCompacted>("f.cf"),
        Reply<SkipRefused>("f.sr"),
        Reply<CommandSkipped>("f.cs"),
        Reply<CommandFailed>("f.hf"),
        Reply<IdempotencyConflict>("f.ic"),
        Reply<OutboxFull>("f.of"),
        Reply<QuotaExceeded>("f.qe"),
        Reply<DiskFull>("f.df"),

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

    /// <summary>
    /// A command from a client that is not an operator. No process sends this manifest. The inbound filter puts it in place of
    /// a command's own, so both must have the same length.
    /// </summary>
    public static readonly MessageFormat RestrictedApply =
        Request<Apply>("q.u", RequestFormat.Write, static (ref reader, _) => RequestFormat.ReadRestrictedApply(ref reader));

    public static readonly FrozenDictionary<Type, MessageFormat> ByType = All.ToFrozenDictionary(static format => format.Type);

    public static readonly FrozenDictionary<string, MessageFormat> ByManifest =
        All.Append(RestrictedApply).ToFrozenDictionary(static format => format.Manifest, StringComparer.Ordinal);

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
