namespace Raft.Backups;

/// <summary>
/// The running servers of a group without a leader. Nothing applies their logs, so a state may lack writes that a log has, as
/// after a restart. Such a state is no backup.
/// </summary>
/// <param name="members">The group's configuration.</param>
/// <param name="statuses">The statuses of the members that have responded.</param>
internal sealed class Survivors(Configuration members, ImmutableArray<RaftStatus> statuses)
{
    public const string NotRunning = "it is not running, or cannot be reached";

    public const string Remedy =
        "Start the missing servers. If they are lost, copy the survivor's directory while it is stopped, run 'raftctl offline "
        + "recover', which keeps its whole log, and back up afterwards (docs/operations/lost-servers.md, Lost quorum)";

    private readonly RaftStatus? _newest = statuses.MaxBy(static status => (status.LastLogTerm, status.LastLogIndex));

    /// <summary>The end of the newest log, whose writes an export must include.</summary>
    public LeaderVerified Required => new(Term: 0, Math.Max(1, _newest?.LastLogIndex ?? 0));

    public bool AreMajority =>
        Quorum.IsReached(statuses.Count(status => members.IsVoter(status.ServerId, status.Journal)), members.Voters.Length);

    public RaftStatus? Find(ServerId server) => statuses.FirstOrDefault(status => status.ServerId == server);

    /// <summary>Returns why a server cannot have the writes of the newest log; null if it may.</summary>
    public string? FindObstacle(ServerId server) => Find(server) switch
    {
        null => NotRunning,
        var status when status.LastLogTerm < _newest!.LastLogTerm => $"its log is older than that of {_newest.ServerId}",
        _ => null,
    };

    /// <summary>Describes the entries of the newest log that only a leader can commit; null if there are none.</summary>
    public string? FindUnappliedLog() => _newest is { } newest && newest.CommitIndex < newest.LastLogIndex
        ? $"the log of {newest.ServerId} ends at entry {newest.LastLogIndex}, and may have acknowledged writes that are not "
            + "applied without a leader"
        : null;
}
