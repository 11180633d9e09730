using Raft.Messages;

namespace Raft.AspNetCore.Contracts;

/// <summary>The response of <c>GET /dashboard</c>. Its times are milliseconds since the Unix epoch.</summary>
internal sealed record DashboardView(
    long Now, string? Group, string[]? Groups, string? Server, string? NotServing, string? ReleaseConflict, ArchiveView? Archive,
    IEnumerable<string>? DataProgress, IntegrityView? Integrity, bool WasRemoved, string? Leader, long? Term, long? CommitIndex,
    long? LastApplied, long? FirstLogIndex, long? LastLogIndex, DashboardSnapshot? Snapshot, DashboardRestore? Restore,
    DashboardDisk? Disk, bool MayOperate, IEnumerable<DashboardMember>? Members, IEnumerable<DashboardSample> Samples,
    IEnumerable<DashboardEvent> Events);

internal sealed record DashboardSnapshot(long Index, long Size);

internal sealed record DashboardRestore(long BytesReceived, long Bytes);

internal sealed record DashboardDisk(long Free, long Total);

internal sealed record DashboardMember(
    string Id, string Address, Uri? Page, bool Votes, string Role, long? MatchIndex, long? LastContactMs, string? Software,
    ServerBuild? Build, DashboardTransfer? Snapshot);

internal sealed record DashboardTransfer(int Percent, string Summary);

internal sealed record DashboardSample(
    long Time, long CommitIndex, string? Leader, double? EntriesPerSecond, long? PausedMs, double? MedianMs, double? SlowestMs);

internal sealed record DashboardEvent(long Time, string Text, bool IsWarning);
