using Raft.Messages;

namespace Raft.AspNetCore.Contracts;

/// <summary>The response of <c>GET /status</c>.</summary>
internal sealed record StatusView(
    string Group, string[]? Groups, string? Identity, string? Journal, string ServerId, string Role, bool IsMember, long Term,
    string? VotedFor, string? Leader, string? LeaderAddress, IReadOnlyDictionary<string, string>? LeaderMetadata,
    double? LastLeaderContactMs, bool IsDiskFull, bool IsLogFull, string? SnapshotProblem, ArchiveView? Archive, long CommitIndex,
    long LastApplied, long DurableIndex, long FirstLogIndex, long LastLogIndex, long LastLogTerm, int InFlight,
    SnapshotStatus? Snapshot, string? NotServing, string? Lagging, string? Slow, string? Shedding, string? ReleaseConflict,
    IEnumerable<ProgressView> DataProgress, int LeaderPriority, IEnumerable<string> UnreachablePeers, string? Software, int Level,
    int SupportedLevel, bool CanRollBack, IEnumerable<string> WaitingForLevel, ServerBuild? Build, IntegrityView Integrity,
    int StateMachineVersion, RestoreStatus? Restore, StateMachineFailure? StateMachineFailure, IEnumerable<ServerView> Servers,
    IEnumerable<FollowerView>? Followers, object? Cluster);

internal sealed record ProgressView(string Activity, string? Table, long Rows, long TotalRows);

internal sealed record IntegrityView(string? Problem, bool IsIsolated, int Repairs, string? NotChecked, CheckView? LastCheck);

internal sealed record ServerView(
    string Id, string Address, string Suffrage, string? Journal, IReadOnlyDictionary<string, string>? Metadata,
    AnnouncementView? Announced = null);

internal sealed record FollowerView(
    string Id, string State, string? Problem, long MatchIndex, long NextIndex, double? LastContactMs, string? Software,
    ServerBuild? Build, int UnsupportedTypeCount, TransferView? Snapshot);

internal sealed record TransferView(long Index, long BytesSent, long Bytes, int Percent, string Summary);

internal sealed record LivenessView(bool Live, string? Reason);

internal sealed record ReadinessView(bool Ready, string? Reason, string? Leader);

/// <summary>The response of <c>GET /members</c>, and of a membership change. Its servers have no journal.</summary>
internal sealed record MemberList(long Index, bool Committed, int StateMachineVersion, IEnumerable<ServerView> Servers);

/// <summary>A member's capabilities as it has announced them. Only <c>GET /members</c> has them.</summary>
internal sealed record AnnouncementView(
    string? Software, byte? HighestEntryKind, int? StateMachineVersion, int? UnsupportedTypeCount,
    IEnumerable<string>? UnsupportedTypes, string? NotServing, string? PendingPromotionReason);

internal sealed record TransferResult(string Leader, long Term);

internal sealed record SkipResult(long Skipped, long Term, long At);
