namespace Raft.AspNetCore.Contracts;

// The records of this folder are the JSON that the endpoints write and raftctl reads. A field keeps its name and its meaning. A
// new one must be nullable, because the previous release does not send it.

/// <summary>The response of <c>GET /cluster</c>.</summary>
internal sealed record VerdictView(
    string Verdict, string State, IReadOnlyList<string>? Advice, int Tolerance, string LimitedBy, string Server,
    IReadOnlyList<string> NeededBy, string? KeyProblem, IReadOnlyList<GroupView> Groups);

internal sealed record GroupView(
    string Name, int Tolerance, bool HasQuorum, bool IsAwaitingRestore, string? Problem, string? Leader, long? Term,
    long? CommitIndex, UpgradeView? Upgrade, ArchiveView? Archive, IReadOnlyList<MemberView> Members);

internal sealed record MemberView(
    string Id, string Address, Uri? Page, bool Votes, string State, long? LastLogTerm, long? LastLogIndex, long? LastApplied);

internal sealed record UpgradeView(
    int Level, int NewestLevel, IReadOnlyList<string> Waiting, string? Obstacle, bool? CanRollBack, string? MemberAhead,
    string? SilentMember, bool IsFinished, string Summary);

/// <summary>The response of <c>GET /groups</c>.</summary>
internal sealed record GroupCatalog(IReadOnlyList<ListedGroup> Groups);

internal sealed record ListedGroup(string Name, string Kind);

/// <summary>The response of <c>POST /verify</c>.</summary>
internal sealed record CheckView(long Index, string Outcome, string Summary, string? Source, IReadOnlyList<ReplicaView> Replicas);

internal sealed record ReplicaView(string Id, string Outcome, string? Hash, long LastAgreedIndex, bool IsCopy);
