using System.Text;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.Storage.Log;

namespace Raft.Tests.Actors.Protocol.Serialization;

/// <summary>One or more fixed sample messages of each type. The golden file holds their serialized form.</summary>
internal static class Samples
{
    public static readonly PayloadCodec Codec = new([typeof(Deposit), typeof(Account)]);

    private static readonly PeerHeader Header = new(ProtocolVersion.Current, "bank", new ServerId("n1"), new ServerId("n2"), 300);

    private static readonly Configuration Servers = new(
    [
        new Server(new ServerId("n1"), "akka.tcp://raft@10.0.0.1:4053"),
        new Server(new ServerId("n2"), "akka.tcp://raft@10.0.0.2:4053", Suffrage.Nonvoter),
    ]);

    private static readonly GroupIdentity Group = new(new UInt128(0x0102_0304_0506_0708, 0x090A_0B0C_0D0E_0F10));

    private static readonly JournalIdentity Journal = new(0x1112_1314_1516_1718);

    private static readonly ServerBuild Build = new("Ledger", "Bank 1.2.3 (0a1b2c3d)", ".NET 10.0.12 linux-x64");

    private static readonly ConsistencyCheck Check = new(
        130,
        CheckOutcome.Outvoted,
        [
            new ReplicaCheck(new ServerId("n1"), ReplicaOutcome.Outvoted, new StateHash(1, new UInt128(2, 3)))
            {
                Journal = new JournalIdentity(4),
                LastAgreedIndex = 100,
                IsCopy = true,
            },
            new ReplicaCheck(new ServerId("n2"), ReplicaOutcome.NoHash, null),
        ])
    {
        Source = new ServerId("n3"),
    };

    private static readonly PeerHeader Identified = Header with
    {
        Identity = new PeerIdentity(Group, Journal, new JournalIdentity(0x2122)),
    };

    private static readonly Configuration IdentifiedServers = new(
    [
        new Server(new ServerId("n1"), "akka.tcp://raft@10.0.0.1:4053") { Journal = Journal },
        new Server(new ServerId("n2"), "akka.tcp://raft@10.0.0.2:4053", Suffrage.Nonvoter) { AwaitsPromotion = true },
    ],
    Group);

    private static readonly RecoveryHistory Recoveries = RecoveryHistory.None.Add(new ForcedRecovery(1L << 32, 7, 300));

    private static readonly Configuration VersionedServers = IdentifiedServers.WithStateMachineVersion(300);

    private static readonly ImmutableArray<LogEntry> Entries =
    [
        new(127, 5, EntryKind.Noop, EncodedPayload.None, default, 1_700_000_000_000),
        new(128, 5, EntryKind.Command, new EncodedPayload(PayloadFormat.Bytes, Bytes("set x")), Bytes("ext"), 1_700_000_000_001),
        new(129, 300, EntryKind.Command, Samples.Codec.Encode(new Deposit("a", 7)), default, -1),
        new(130, 300, EntryKind.Configuration, ConfigurationCodec.Encode(Servers), default, 0),
        new(131, 300, EntryKind.Barrier, EncodedPayload.None, default, long.MaxValue),
    ];

    /// <summary>
    /// The default session limits in the obsolete format 1. A log entry can carry them, but the session table rejects them.
    /// </summary>
    public static readonly EncodedPayload FirstSessionLimits =
        new(PayloadFormat.Bytes, Convert.FromHexString("01C0CF24904E800280800480808020"));

    private static readonly CommandSession OrderedSession = new(127, 7, 2) { PreviousSequence = 4 };

    private static readonly ImmutableArray<LogEntry> SessionEntries =
    [
        new(127, 5, EntryKind.RegisterSession, FirstSessionLimits, default, 1),
        new(128, 5, EntryKind.Command, new EncodedPayload(PayloadFormat.Bytes, Bytes("set x")), default, 2)
        {
            Session = new CommandSession(127, 70_000, 69_999),
        },
        new(129, 5, EntryKind.KeepSessionAlive, EncodedPayload.None, default, 3) { Session = new CommandSession(127, 5, 5) },
        new(130, 5, EntryKind.CloseSession, EncodedPayload.None, default, 4) { Session = new CommandSession(127, 1, 1) },
    ];

    private static readonly ImmutableArray<LogEntry> RestoreEntries =
    [
        new(127, 5, EntryKind.BeginRestore, RestoreFormat.Encode(new BeginRestore(65_541, 0xE306_9283)), default, 1),
        new(128, 5, EntryKind.RestoreBlock, RestoreFormat.Encode(new RestoreBlock(127, 65_536, Bytes("piece"))), default, 2),
        new(129, 5, EntryKind.CompleteRestore, RestoreFormat.Encode(new CompleteRestore(127) { IsChecked = true }), default, 3),
    ];

    private const string Cause = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
    private static readonly SnapshotDescriptor Content = new(130, 300, Servers, 130, 65_541, 0xE306_9283);

    /// <summary>
    /// The sample messages, each named after its type, with a suffix for the variant if a type has several.
    /// </summary>
    public static readonly ImmutableArray<(string Name, object Message)> All =
    [
        ("RequestPreVote", new RequestPreVote(Header, 1000, 4)),
        ("PreVoteResponse", new PreVoteResponse(Header, 301, true)),
        ("RequestVote", new RequestVote(Header, 1000, 4, true)),
        ("VoteResponse", new VoteResponse(Header, false)),
        ("AppendEntries", new AppendEntries(Header, 17, 126, 4, Entries, 125)),
        ("AppendEntries/empty", new AppendEntries(Header, 18, 131, 300, [], 131)),
        ("AppendEntriesResponse", new AppendEntriesResponse(Header, 17, true, 131, 0, 0)),
        ("AppendEntriesResponse/conflict", new AppendEntriesResponse(Header, 17, false, 0, 4, 99)),
        ("Heartbeat", new Heartbeat(Header, 70_000)),
        ("HeartbeatResponse", new HeartbeatResponse(Header, long.MaxValue)),
        ("ForwardedRequest", new ForwardedRequest(Header, new Apply(new ReadOnlyMemory<byte>(Bytes("set y"))))),
        ("ForwardedRequest/barrier", new ForwardedRequest(Header, new ApplyBarrier { EnqueueTimeout = TimeSpan.FromSeconds(1) })),
        ("Apply",
            new Apply(new ReadOnlyMemory<byte>(Bytes("set z")))
            { Extensions = Bytes("e"), EnqueueTimeout = TimeSpan.FromMilliseconds(5) }),
        ("Apply/object", new Apply(Codec.Encode(new Deposit("a", 7)))),
        ("Apply/session", new Apply(new ReadOnlyMemory<byte>(Bytes("set z"))) { Session = new CommandSession(127, 2, 1) }),
        ("Apply/ordered", new Apply(new ReadOnlyMemory<byte>(Bytes("set z"))) { Session = OrderedSession }),
        ("EntriesAppended/ordered", new EntriesAppended([SessionEntries[1] with { Session = OrderedSession }])),
        ("ForwardedRequest/numbered",
            new ForwardedRequest(Header, new Apply(new ReadOnlyMemory<byte>(Bytes("set y")))) { Position = new(70_000, 9) }),
        ("CommandOutOfOrder", new CommandOutOfOrder("command 4 is missing")),
        ("CommandNotSupported", new CommandNotSupported("n3 supports 0")),
        ("RegisterSession", new RegisterSession { EnqueueTimeout = TimeSpan.FromSeconds(1) }),
        ("KeepSessionAlive", new KeepSessionAlive(127, 3)),
        ("CloseSession", new CloseSession(127)),
        ("SessionRegistered", new SessionRegistered(127, TimeSpan.FromMinutes(10), MaxResults: 256)),
        ("SessionKeptAlive", new SessionKeptAlive(127)),
        ("SessionClosed", new SessionClosed(127)),
        ("SessionExpired", new SessionExpired(127)),
        ("SessionLimitReached", new SessionLimitReached("too many")),
        ("DeadlinePassed", new DeadlineExceeded(RaftOutcome.Unknown, 3, "no server answered")),
        ("AnswerNotKept", new ResultNotRetained(127, 2, RaftOutcome.Done)),
        ("ApplyBarrier", new ApplyBarrier()),
        ("VerifyLeader", new VerifyLeader()),
        ("Read", new Read(new ReadOnlyMemory<byte>(Bytes("get z")))),
        ("Read/object", new Read(Codec.Encode(new Deposit("b", -1)), ReadConsistency.Stale)),
        ("Read/bounded",
            new Read(new ReadOnlyMemory<byte>(Bytes("get z")), ReadConsistency.Bounded)
            {
                MaxStaleness = TimeSpan.FromMilliseconds(250),
                Timeout = TimeSpan.FromSeconds(1),
            }),
        ("RequestReadIndex", new RequestReadIndex(Header, 70_000)),
        ("ReadIndexResponse", new ReadIndexResponse(Header, 70_000, 131)),
        ("ReadTimedOut", new ReadTimedOut(TimeSpan.FromSeconds(5))),
        ("TooStale", new TooStale(TimeSpan.FromSeconds(7), TimeSpan.FromSeconds(5))),
        ("TooStale/unknown", new TooStale(null, TimeSpan.FromSeconds(5))),
        ("ReadResult/bounded", new ReadResult(128, "text") { Staleness = TimeSpan.FromMilliseconds(120), Source = new(Group) }),
        ("GetLeader", new GetLeader()),
        ("GetStatus", new GetStatus()),
        ("Shutdown", new Shutdown()),
        ("TimeoutNow", new TimeoutNow(Header)),
        ("TransferLeadership", new TransferLeadership(new ServerId("n2"))),
        ("TransferLeadership/any", new TransferLeadership()),
        ("LeadershipTransferred", new LeadershipTransferred(new ServerId("n2"), 301)),
        ("LeadershipTransferFailed", new LeadershipTransferFailed("n2 was not elected in time", RaftOutcome.Unknown)),
        ("LeadershipTransferFailed/redundant", new LeadershipTransferFailed("leads", RaftOutcome.NotDone) { IsRedundant = true }),
        ("Bootstrap", new Bootstrap(Servers)),
        ("CancelRead", new CancelRead(7)),
        ("GetConfiguration", new GetConfiguration()),
        ("AddVoter",
            new AddVoter(new ServerId("n4"), "akka.tcp://raft@10.0.0.4:4053")
            {
                PreviousIndex = 130,
                CatchUpTimeout = TimeSpan.FromSeconds(9),
            }),
        ("AddVoter/forced", new AddVoter(new ServerId("n4"), "akka.tcp://raft@10.0.0.4:4053") { Force = true }),
        ("AddNonvoter/forced", new AddNonvoter(new ServerId("n4"), "akka.tcp://raft@10.0.0.4:4053") { Force = true }),
        ("DemoteVoter/forced", new DemoteVoter(new ServerId("n4")) { PreviousIndex = 130, Force = true }),
        ("RemoveServer/forced", new RemoveServer(new ServerId("n4")) { Force = true }),
        ("AddVoter/plain", new AddVoter(new ServerId("n4"), "akka.tcp://raft@10.0.0.4:4053")),
        ("AddNonvoter", new AddNonvoter(new ServerId("n4"), "akka.tcp://raft@10.0.0.4:4053") { PreviousIndex = 130 }),
        ("DemoteVoter", new DemoteVoter(new ServerId("n4")) { PreviousIndex = 130 }),
        ("RemoveServer", new RemoveServer(new ServerId("n4"))),
        ("ConfigurationInfo", new ConfigurationInfo(130, Servers, true)),
        ("ConfigurationChanged", new ConfigurationChanged(130, Servers)),
        ("ConfigurationRefused", new ConfigurationRefused("n4 is the last voter")),
        ("ConfigurationRefused/redundant", new ConfigurationRefused("n4 is not a member") { IsRedundant = true }),
        ("Applied", new Applied(128, 5, new ReadOnlyMemory<byte>(Bytes("ok")))),
        ("Applied/null", new Applied(128, 5, null)),
        ("Applied/object", new Applied(128, 5, "text")),
        ("ReadResult", new ReadResult(128, new Account("c", [new Deposit("c", 1), new Deposit("c", 2)]))),
        ("LeaderVerified", new LeaderVerified(5, 128)),
        ("LeaderInfo", new LeaderInfo(5, new ServerId("n1"), "akka.tcp://raft@10.0.0.1:4053")
        {
            Contract = new("Bank", [7]),
        }),
        ("LeaderInfo/none", new LeaderInfo(5, default, null)),
        ("RaftStatus", new RaftStatus(
            "bank", new ServerId("n1"), RaftRole.Leader, 300, new ServerId("n1"), new ServerId("n1"),
            "akka.tcp://raft@10.0.0.1:4053",
            131, 130, 1, 132, 300, 131, Servers, 3, null,
            [new FollowerStatus(new ServerId("n2"), ProgressState.Replicate, 131, 132, TimeSpan.FromMilliseconds(12))])),
        ("RaftStatus/follower", new RaftStatus(
            "bank", new ServerId("n2"), RaftRole.Follower, 300, default, default, null,
            0, 0, 0, 0, 0, 0, Configuration.Empty, 0, TimeSpan.FromSeconds(2), [])),
        ("ShutdownComplete", new ShutdownComplete()),
        ("NotLeader", new NotLeader(new ServerId("n2"), "akka.tcp://raft@10.0.0.2:4053")),
        ("NotLeader/none", new NotLeader(default, null)),
        ("EnqueueTimedOut", new EnqueueTimedOut(TimeSpan.FromMilliseconds(250))),
        ("Overloaded", new Overloaded(16384, TimeSpan.FromMilliseconds(10))),
        ("TooLarge/result", new TooLarge(9, 8) { IsResult = true, Outcome = RaftOutcome.Done }),
        ("TooLarge", new TooLarge(200_000, 98_304)),
        ("InvalidRequest", new InvalidRequest("the type 'X' is not listed \u2713")),
        ("LeaderGone", new LeaderGone(new ServerId("n2"), 300)),
        ("LeadershipLost", new LeadershipLost(128, 5)),
        ("LeadershipLost/read", new LeadershipLost(0, 5)),
        ("LeadershipTransferInProgress", new LeadershipTransferInProgress()),
        ("StorageFailed", new StorageFailed("disk full", RaftOutcome.Unknown)),
        ("StateMachineFailed", new StateMachineFailed(128, "no cover", RaftOutcome.Unknown) { ExceptionType = "Bank.NoCover" }),
        ("ShuttingDown", new ShuttingDown(RaftOutcome.NotDone)),
        ("Unavailable", new Unavailable("it reads its journal")),
        ("AppendEntriesResponse/needs-snapshot", new AppendEntriesResponse(Header, 17, true, 131, 0, 0, true)),
        ("InstallSnapshot", new InstallSnapshot(Header, 3, Content, 65_536, Bytes("piece"))),
        ("InstallSnapshotResponse", new InstallSnapshotResponse(Header, 3, InstallStatus.Installed, 65_541)),
        ("StateWanted", new StateTransferRequest(Header, 77, 65_541, IsRepeated: true, new Lineage(2, 300), new byte[] { 1, 2 })),
        ("StatePiece", new StateChunk(Header, 77, 65_541, new byte[] { 1, 2, 3 }, 0xDEADBEEF, IsLast: true)),
        ("TakeSnapshot", new TakeSnapshot()),
        ("SnapshotTaken", new SnapshotTaken(130, 300, 65_541)),
        ("SnapshotNotTaken", new SnapshotNotTaken("one is under way")),
        ("SnapshotNotTaken/redundant", new SnapshotNotTaken("nothing is new") { IsRedundant = true }),
        ("BeginRestore", new BeginRestore(65_541, 0xE306_9283)),
        ("RestoreBlock", new RestoreBlock(127, 65_536, Bytes("piece"))),
        ("CompleteRestore", new CompleteRestore(127) { IsForeign = true }),
        ("CompleteRestore/waiting", new CompleteRestore(127) { IsForWaitingGroup = true }),
        ("CancelRestore", new CancelRestore(127)),
        ("RestoreCancelled", new RestoreCancelled()),
        ("CheckRestore", new CheckRestore(65_541, "Bank")),
        ("RestoreRoom", new RestoreRoom(196_623, -5, 1L << 40, 98_304)),
        ("PrepareRestore", new PrepareRestore(127)),
        ("RestorePreparing", new RestorePreparing(65_668)),
        ("RestorePrepared", new RestorePrepared()),
        ("RestorePreparedWithDoubt", new RestorePrepared { Doubt = "renamed" }),
        ("RestoreBegun", new RestoreBegun(127, 65_536)),
        ("RestoreBlockTaken", new RestoreBlockAccepted(127, 65_541)),
        ("SnapshotRestored", new SnapshotRestored(129, 5, 65_541)),
        ("SnapshotRestored.Expired", new SnapshotRestored(129, 5, 65_541) { ExpiredKeys = 7 }),
        ("RestoreRefused", new RestoreRefused("another is under way", RaftOutcome.NotDone) { IsBusy = true }),
        ("OpenExport", new OpenExport(7, new GroupIdentity(9), new LeaderVerified(3, 131), IncludesSessions: true)),
        ("OpenGroup", new ChangePhase(Group)),
        ("OpenGroup/restored", new ChangePhase(Group) { IsRestored = true, PauseFor = 127 }),
        ("CompleteRestore/saved", new CompleteRestore(127) { Saved = new SavedIndex(5, 128) }),
        ("ConfigurationInfo/phase", new ConfigurationInfo(7, Servers, true)
        {
            Phase = new PhaseStatus(GroupPhase.Paused, new SavedIndex(5, 128), IsUnused: true),
        }),
        ("RaftStatus/paused", CheckedStatus() with
        {
            IsPausedForRestore = true,
            NewGroup = new(NeedsInit: true, null, null) { IsMissing = true, Sharers = ["n2"] },
        }),
        ("WakeArchiver", new WakeArchiver(131, IsRepair: true)),
        ("ConfigurationInfo/waiting", new ConfigurationInfo(1, new(Servers.Servers) { IsWaiting = true }, true)),
        ("RaftStatus/archive", new RaftStatus(
            "bank", new ServerId("n2"), RaftRole.Follower, 300, default, default, null, 0, 0, 0, 0, 0, 0, Servers, 0, null, [])
        {
            Archive = new()
            {
                Lag = TimeSpan.FromSeconds(2), Problem = "slow", FromTimestamp = 5, ToTimestamp = 9, LastIndex = 7,
            },
        }),
        ("RaftStatus/loss", new RaftStatus(
            "bank", new ServerId("n2"), RaftRole.Follower, 300, default, default, null, 0, 0, 0, 0, 0, 0, Servers, 0, null, [])
        {
            Archive = new() { RetentionProblem = "kept", Record = new("7-0-0", [new(5, 131)], ["a.log"], 5, "lost", 9) },
        }),
        ("RaftStatus/missing", new RaftStatus(
            "bank", new ServerId("n2"), RaftRole.Follower, 300, default, default, null, 0, 0, 0, 0, 0, 0, Servers, 0, null, [])
        {
            Archive = new()
            {
                Record = new("7-0-0", [], [], 5, "lost", 9) { Missing = [new("7-0-0", new(5, 131)), new("6-0-0", null)] },
            },
        }),
        ("ReadExport", new ReadExport(7, 65_536)),
        ("ExportChunk", new ExportChunk(131, 2, Bytes("chunk"), 0xFEDCBA98, IsLast: true) { StateMachine = "Bank" }),
        ("ReadChanges", new ReadChanges(131, Bytes("user/")) { Wait = TimeSpan.FromSeconds(1) }),
        ("ChangesRead",
            new ChangesRead(140, [new KeyChange(131, Bytes("user/1"), Bytes("a")), new KeyChange(139, Bytes("user/2"), null)])),
        ("ChangesRead/empty", new ChangesRead(141, []) { Source = new ChangeSource(Group) }),
        ("ChangesForgotten", new ChangesCompacted(130)),
        ("SnapshotNotFound", new SnapshotNotFound("this server has no snapshot yet")),
        ("RaftStatus/transfer", new RaftStatus(
            "bank", new ServerId("n1"), RaftRole.Leader, 300, new ServerId("n1"), new ServerId("n1"),
            "akka.tcp://raft@10.0.0.1:4053",
            131, 130, 121, 132, 300, 131, Servers, 3, null,
            [new FollowerStatus(new ServerId("n2"), ProgressState.Snapshot, 0, 1, null) { Transfer = new SnapshotTransfer(
                130, 65_536, 65_541) }])
        {
            Snapshot = new SnapshotStatus(130, 300, 65_541),
            Restore = new RestoreStatus(127, 65_536, 131_072),
        }),
        ("DescribeServer", new DescribeServer()),
        ("ServerDescription", new ServerDescription(new ServerId("n1"), "akka.tcp://raft@10.0.0.1:4053", 3, false, Servers)),
        ("ServerDescription/empty",
            new ServerDescription(new ServerId("n1"), "akka.tcp://raft@10.0.0.1:4053", 0, true, Configuration.Empty)
            {
                BootstrapVotedFor = new ServerId("n3"),
            }),
        ("PledgeBootstrap", new DiscoveryVoteRequest(new ServerId("n1"), Servers)),
        ("BootstrapPledged", new DiscoveryVoteGranted(new ServerId("n2"), new ServerId("n1"))),
        ("ReloadSettings", new ReloadSettings { ElectionTimeout = TimeSpan.FromSeconds(2), SnapshotThresholdEntries = 100 }),
        ("SettingsReloaded", new SettingsReloaded(new ReloadSettings
        {
            HeartbeatTimeout = TimeSpan.FromSeconds(1),
            ElectionTimeout = TimeSpan.FromSeconds(2),
            LeaderLeaseTimeout = TimeSpan.FromMilliseconds(500),
            SnapshotInterval = TimeSpan.FromMinutes(2),
            SnapshotThresholdEntries = 8192,
            SnapshotThresholdBytes = 64 << 20,
            TrailingEntries = 10_240,
            TrailingBytes = 64 << 20,
        })),
        ("SafetyBroken", new SafetyBroken(300, "why")),
        ("SurvivorSeen", new SurvivorSeen(new ServerId("n4"))),
        ("Heartbeat/recovered", new Heartbeat(
            Identified with { Identity = Identified.Identity with { Recoveries = Recoveries } }, 1)),
        ("ServerDescription/recovered", new ServerDescription(
            new ServerId("n1"), "akka.tcp://raft@10.0.0.1:4053", 3, false, new(Servers.Servers) { Recoveries = Recoveries })
        {
            Journal = Journal,
            LastLogTerm = 1L << 32,
            LastLogIndex = 301,
        }),
        ("SafetyRestored", new SafetyRestored()),
        ("SnapshotBegun", new SnapshotBegun(7)),
        ("SnapshotCompleted", new SnapshotCompleted(
            [new StoredSnapshot(Content, 7, 2, 40_000), new StoredSnapshot(
                Content with { Index = 100, Bytes = 9 },
                5,
                1,
                40_000)],
            true, 300, new ServerId("n2"))),
        ("SnapshotChunk", new SnapshotChunk(7, 2, Bytes("chunk"))),
        ("JournalIdentified", new JournalIdentified(Journal, Group)),
        ("JournalIdentified/no-group", new JournalIdentified(Journal, default)),
        ("EntriesAppended/identified",
            new EntriesAppended(
                [new LogEntry(1, 1, EntryKind.Configuration, ConfigurationCodec.Encode(IdentifiedServers), default, 0)])),
        ("SnapshotCompleted/identified", new SnapshotCompleted(
            [new StoredSnapshot(new SnapshotDescriptor(130, 300, IdentifiedServers, 130, 65_541, 0xE306_9283), 3, 2, 65_536)],
            false, 300, new ServerId("n2"))
        {
            Journal = Journal,
            Group = Group,
        }),
        ("RequestFounding", new RequestBootstrap(Identified, Servers)),
        ("RequestPledge", new RequestBootstrapVote(Identified, Servers)),
        ("PledgeResponse", new BootstrapVoteResponse(Identified, null)),
        ("PledgeResponse/refused", new BootstrapVoteResponse(Identified, "server n2 has state already")),
        ("BeginGroup", new BootstrapEntryWritten(Identified, IdentifiedServers)),
        ("Heartbeat/identified", new Heartbeat(Identified, 300)),
        ("Heartbeat/asks", new Heartbeat(Identified, 300) { KnownCapabilities = 0x1122_3344_5566_7788 }),
        ("HeartbeatResponse/known", new HeartbeatResponse(Identified, 300) { CapabilitiesDigest = 0x1122_3344_5566_7788 }),
        ("HeartbeatResponse/announces", new HeartbeatResponse(Identified, 300)
        {
            CapabilitiesDigest = 0x1122_3344_5566_7788,
            Capabilities = new Capabilities("1.2.3", 9, [5, 0xFFFF_FFFF_FFFF_FFFF]),
        }),
        ("HeartbeatResponse/state", new HeartbeatResponse(Identified, 300)
        {
            CapabilitiesDigest = 0x1122_3344_5566_7788,
            Capabilities = new Capabilities("1.2.3", 10, [5]),
            State = new StateReport(300, 301)
            {
                Release = new ReleaseFitness(CheckedTerm: 7, Findings: 3),
                Lagging = "it is slow",
                LeaderPriority = 2,
                UnreachablePeers = 1,
                WallClock = 9,
                Pace = new(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(2)),
            },
        }),
        ("HeartbeatResponse/metadata", new HeartbeatResponse(Identified, 300)
        {
            State = new StateReport(131, 0) { Metadata = new([new("http", "http://a")]) },
        }),
        ("ConfigurationChanged/metadata", new ConfigurationChanged(
            7, new([new Server(new ServerId("n1"), "a") { Metadata = new([new("http", "http://a"), new("zone", "")]) }]))),
        ("RaftStatus/failure", new RaftStatus(
            "bank", new ServerId("n1"), RaftRole.Follower, 300, default, new ServerId("n2"), null, 131, 127, 1, 132, 300, 131,
            Servers, 0, null, [])
        {
            NotServing = "the state machine threw at entry 128 of term 5: no cover",
            Software = "1.2.3",
            Failure = new StateMachineFailure(128, 5, "no cover"),
        }),
        ("SkipEntry", new SkipEntry(128, 5)),
        ("EntrySkipped", new EntrySkipped(128, 5, 131)),
        ("SkipRefused", new SkipRefused("server n2 has applied entry 128")),
        ("CommandSkipped", new CommandSkipped(128)),
        ("CommandFailed", new CommandFailed("System.FormatException", "no number")),
        ("QuotaExceeded", new QuotaExceeded(900, 200, 1000)),
        ("OutboxFull", new OutboxFull(3, 300)),
        ("IdempotencyConflict", new IdempotencyConflict("in use", RaftOutcome.Unknown)),
        ("CommandFailed/details", new CommandFailed("Bank.NoCover", "no cover") { Details = "{}" }),
        ("Apply/idempotency-key", new Apply(new ReadOnlyMemory<byte>(Bytes("pay"))) { IdempotencyKey = "ann/7" }),
        ("DiskFull", new DiskFull(new ServerId("n2"), 300, 1 << 28)),
        ("EntriesAppended/skip",
            new EntriesAppended([new LogEntry(131, 300, EntryKind.SkipEntry, SkippedEntry.Encode(128, 5), default, 1)])),
        ("RaftStatus/software", new RaftStatus(
            "bank", new ServerId("n1"), RaftRole.Leader, 300, new ServerId("n1"), new ServerId("n1"), null,
            131, 130, 1, 132, 300, 131, Servers, 3, null,
            [
                new FollowerStatus(new ServerId("n2"), ProgressState.Replicate, 131, 132, null)
                {
                    Software = "1.2.2",
                    UnsupportedTypeCount = 1,
                },
                new FollowerStatus(new ServerId("n3"), ProgressState.Probe, 0, 1, null),
            ])
        {
            Software = "1.2.3",
        }),
        ("RaftStatus/times", new RaftStatus(
            "bank", new ServerId("n1"), RaftRole.Leader, 300, new ServerId("n1"), new ServerId("n1"), null,
            131, 130, 1, 132, 300, 131, Servers, 3, null, [])
        {
            CommandTimes = new CommandTimes(TimeSpan.FromMilliseconds(2), TimeSpan.FromMilliseconds(30)),
        }),
        ("HeartbeatResponse/version", new HeartbeatResponse(Identified, 300)
        {
            CapabilitiesDigest = 0x1122_3344_5566_7788,
            Capabilities = new Capabilities("1.2.3", 9, [5], 300),
        }),
        ("HeartbeatResponse/not-serving",
            new HeartbeatResponse(Identified, 300) { CapabilitiesDigest = 0x1122_3344_5566_7788, NotServing = "why" }),
        ("HeartbeatResponse/low-disk",
            new HeartbeatResponse(Identified, 300)
            {
                CapabilitiesDigest = 7,
                State = new StateReport(131, 0),
                ReportRevision = 0,
                LowDisk = new DiskSpace(300, 1 << 28),
            }),
        ("WitnessState", new WitnessState(IncludesSessions: true) { Exporter = new ServerId("n2"), Export = 7 }),
        ("StateWitnessed", new StateWitnessed(131, 3, new Configuration([new Server(new ServerId("n2"), "akka.tcp://r@b:1")]))),
        ("ReadWitness", new ReadWitness(131)),
        ("EraseDeleted", new EraseDeleted(131) { Server = new ServerId("n2"), Group = new GroupIdentity(7) }),
        ("EraseResults", new EraseResults(131)),
        ("ErasureProgress", new ErasureProgress("a snapshot")),
        ("ErasureProgress/restore", new ErasureProgress("a restore") { AwaitsRestore = true }),
        ("WitnessReport", new WitnessReport(new JournalIdentity(9), true, false) { Hash = new StateHash(1, 2) }),
        ("FinishUpgrade", new FinishUpgrade()),
        ("RaftStatus/upgrade", CheckedStatus() with
        {
            Upgrade = new(1, 2, CanRollBack: true) { Waiting = ["increments"], Obstacle = "n2 is down" },
        }),
        ("CommandNotSupported/level", new CommandNotSupported("it needs level 4") { LacksLevel = true }),
        ("RaftStatus/new-group", CheckedStatus() with
        {
            NewGroup = new(NeedsInit: true, "/data/bank/n1", "memory"),
            Archive = new() { HasPredecessor = false },
        }),
        ("RestoreRoom/unused", new RestoreRoom(1, 2, 3, 4) { IsUnused = true }),
        ("HeartbeatResponse/level", new HeartbeatResponse(Identified, 300) { State = new(131, 0) { SupportedLevel = 2 } }),
        ("BootstrapVoteResponse/level", new BootstrapVoteResponse(Identified, null) { SupportedLevel = 2 }),
        ("BootstrapEntryWritten/level", new BootstrapEntryWritten(Identified, Servers.AtLevel(2))),
        ("EntriesAppended/level", new EntriesAppended(
            [new LogEntry(130, 300, EntryKind.Configuration, ConfigurationCodec.Encode(Servers.AtLevel(2)), default, 1)])),
        ("SnapshotCompleted/level", new SnapshotCompleted(
            [new StoredSnapshot(new SnapshotDescriptor(131, 300, Servers.AtLevel(2), 130, 9, 7), 3, 1, 9)], false, 300, default)),
        ("VerifyReplicas", new VerifyReplicas { Source = new ServerId("n2") }),
        ("Heartbeat/report", new Heartbeat(
            Identified with { Identity = Identified.Identity! with { StateMachine = 0x0102_0304_0506_0708 } }, 300)
        {
            KnownCapabilities = 7,
            KnownReport = 8,
        }),
        ("HeartbeatResponse/known-report",
            new HeartbeatResponse(Identified, 300)
            {
                CapabilitiesDigest = 7,
                State = new StateReport(131, 0),
                ReportRevision = 8,
            }),
        ("HeartbeatResponse/report", new HeartbeatResponse(Identified, 300)
        {
            CapabilitiesDigest = 7,
            State = new StateReport(131, 0),
            ReportRevision = 9,
            Report = new ReplicaReport(9, 5)
            {
                Build = Build,
                CheckIndex = 130,
                Hash = new StateHash(1, new UInt128(2, 3)),
                NeedsCheck = true,
                IsolatedAt = 129,
            },
        }),
        ("RaftStatus/integrity", CheckedStatus() with { IsDiskFull = true }),
        ("RaftStatus/lagging", CheckedStatus() with
        {
            Lagging = "it is slow",
            Slow = "its disk is slow",
            NeedsRestart = true,
            QueryDuration = TimeSpan.FromSeconds(4),
            HasQueryBacklog = true,
            IsReleaseRefused = true,
            DataProgress = [new(DataActivity.Migration, "Orders", 5, 9)],
            OwnQueryWait = TimeSpan.FromSeconds(2),
            LeaderPriority = 2,
            UnreachablePeers = [new ServerId("n2")],
            UnconfirmedPeers = [new ServerId("n3")],
            Followers = [new FollowerStatus(new ServerId("n2"), ProgressState.Probe, 0, 1, null) { Problem = "it is gone" }],
        }),
        ("RaftStatus/integrity-with-room", CheckedStatus()),
        ("EntriesAppended/check", new EntriesAppended(
        [
            new LogEntry(130, 300, EntryKind.StartCheck, IntegrityFormat.Encode(new CheckStart(true, default)), default, 1),
            new LogEntry(131, 300, EntryKind.CheckResult, IntegrityFormat.Encode(Check), default, 2),
        ])),
        ("EntriesAppended/clock-offset", new EntriesAppended(
        [
            new LogEntry(130, 300, EntryKind.Noop, EncodedPayload.None, default, 1),
            new LogEntry(131, 300, EntryKind.Barrier, EncodedPayload.None, default, 2) { ClockOffset = 0 },
            new LogEntry(132, 300, EntryKind.Barrier, EncodedPayload.None, default, 3) { ClockOffset = -30_000 },
        ])),
        ("Apply/traced", new Apply(new ReadOnlyMemory<byte>(Bytes("set x"))) { TraceParent = Cause }),
        ("AppendEntries/traced", new AppendEntries(Identified, 17, 126, 4, Entries, 125) { TraceParent = Cause }),
        ("Apply/may-be-forwarded", new Apply(new ReadOnlyMemory<byte>(Bytes("set x"))) { MayBeForwarded = true }),
        ("Read/may-be-forwarded", new Read(new ReadOnlyMemory<byte>(Bytes("get x"))) { MayBeForwarded = true }),
        ("GetLeader/may-be-forwarded", new GetLeader { MayBeForwarded = true }),
        ("InstallSnapshotResponse/compression",
            new InstallSnapshotResponse(Header, 3, InstallStatus.Receiving, 9) { AcceptsCompression = true }),
        ("StateWanted/compression",
            new StateTransferRequest(Header, 77, 9, IsRepeated: false, default, default) { AcceptsCompression = true }),
        ("Apply/minimum-version", new Apply(new ReadOnlyMemory<byte>(Bytes("set x"))) { MinimumVersion = 300 }),
        ("EntriesAppended/version",
            new EntriesAppended(
                [new LogEntry(9, 1, EntryKind.Configuration, ConfigurationCodec.Encode(VersionedServers), default, 0)])),
        ("SnapshotCompleted/version", new SnapshotCompleted(
            [new StoredSnapshot(new SnapshotDescriptor(130, 300, VersionedServers, 130, 9, 7) { Timestamp = 50 }, 3, 2, 65_536)],
            false, 300, new ServerId("n2"))
        {
            Journal = Journal,
            Group = Group,
        }),
        ("ConfigurationInfo/members", new ConfigurationInfo(9, VersionedServers, true)
        {
            Members =
            [
                new MemberStatus(new ServerId("n1"))
                {
                    Software = "1.2.3",
                    HighestEntryKind = 9,
                    StateMachineVersion = 300,
                    UnsupportedTypeCount = 3,
                    UnsupportedTypes = ["Bank.Deposit, Bank"],
                },
                new MemberStatus(new ServerId("n2")) { NotServing = "why", PendingPromotionReason = "it serves nobody: why" },
            ],
        }),
        ("ConfigurationInfo/identified", new ConfigurationInfo(1, IdentifiedServers, true)),
        ("HardStateChanged", new HardStateChanged(300, new ServerId("n2"))),
        ("HardStateChanged/no-vote", new HardStateChanged(301, default)),
        ("EntriesAppended", new EntriesAppended(Entries)),
        ("EntriesAppended/sessions", new EntriesAppended(SessionEntries)),
        ("EntriesAppended/restore", new EntriesAppended(RestoreEntries)),
    ];

    public static readonly Configuration Configuration = Servers;

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static RaftStatus CheckedStatus() => new(
        "bank", new ServerId("n1"), RaftRole.Leader, 300, new ServerId("n1"), new ServerId("n1"), null,
        131, 130, 1, 132, 300, 131, Servers, 3, null,
        [new FollowerStatus(new ServerId("n2"), ProgressState.Replicate, 131, 132, null) { Build = Build }])
    {
        Build = Build,
        Integrity = new IntegrityStatus { LastCheck = Check, Problem = "why", IsIsolated = true, Repairs = 2 },
    };
}

public sealed record Deposit(string Account, long Amount);

public sealed record Account(string Name, ImmutableList<Deposit> Deposits);

public sealed record Unlisted(string Text);
