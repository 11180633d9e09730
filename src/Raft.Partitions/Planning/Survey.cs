namespace Raft.Partitions.Planning;

/// <summary>
/// Collects the replicas' status reports in polling rounds. They are only hints for the planner; safety never depends on
/// them.
/// </summary>
internal sealed class Survey(TimeSpan startedAt)
{
    private const int RoundsUntilSlow = 3;
    private const double WeightOfNewLoad = 0.2;

    // Term 1 never has a leader, so the leader of term 2 cannot result from a leadership transfer.
    private const long FirstTermWithLeader = 2;

    private readonly Dictionary<string, TimeSpan> _lastSeen = [];
    private Dictionary<(int Partition, string Server), RaftStatus> _currentRound = [];
    private Dictionary<(int Partition, string Server), RaftStatus> _lastRound = [];
    private Dictionary<string, int> _slowRounds = [];
    private Dictionary<int, Leadership> _leaders = [];
    private HashSet<string> _releaseConflicts = [];
    private TimeSpan? _now;

    /// <summary>The time at which the last polling round ended.</summary>
    public TimeSpan Now => _now ?? startedAt;

    /// <summary>Whether some replica's release could not use its data in the last round.</summary>
    public bool HasFindings => _lastRound.Values.Any(static status => status.ReleaseConflict is not null);

    /// <summary>
    /// Returns the replicas to poll in a round. The replicas of the partition map's group are included, because their
    /// responses show which servers are up.
    /// </summary>
    public static IEnumerable<(int Partition, string Address)> ReplicasOf(PartitionMap map) =>
        map.Servers.Select(static server => (Partition.MapId, server.Address)).Concat(
            map.Partitions.SelectMany(one => map.AddressesOf(one.Replicas), static (one, address) => (one.Id, address)));

    public void Record(int partition, RaftStatus status) => _currentRound[(partition, status.ServerId.Value)] = status;

    public void EndRound(PartitionMap map, TimeSpan now)
    {
        _slowRounds = _currentRound
            .Where(report => _lastRound.TryGetValue(report.Key, out var before) && Lags(report.Value, before))
            .Select(static report => report.Key.Server)
            .Distinct()
            .ToDictionary(static server => server, server => _slowRounds.GetValueOrDefault(server) + 1);
        _releaseConflicts =
            [.. _currentRound.Where(static one => one.Value.IsReleaseRefused).Select(static one => one.Key.Server)];
        _lastRound = _currentRound;
        _currentRound = [];
        _now = now;
        foreach (var server in map.Servers.Where(server => IsUp(server.Id)))
        {
            _lastSeen[server.Id] = now;
        }

        _leaders = map.Partitions
            .Select(TrackLeader)
            .OfType<Leadership>()
            .ToDictionary(static leadership => leadership.Partition);
    }

    public bool IsUp(string server) => _lastRound.ContainsKey((Partition.MapId, server));

    public TimeSpan TimeSinceLastSeen(string server) => Now - _lastSeen.GetValueOrDefault(server, startedAt);

    /// <summary>
    /// Whether a server's disk or one of its state machines lagged by a full polling round, several rounds in a row.
    /// </summary>
    public bool IsSlow(string server) => _slowRounds.GetValueOrDefault(server) >= RoundsUntilSlow;

    /// <summary>Whether a server's release was refused by the data check of one of its replicas.</summary>
    public bool HasReleaseConflict(string server) => _releaseConflicts.Contains(server);

    /// <summary>Returns a partition's leader; null if no leader responded in the last round.</summary>
    public Leadership? LeaderOf(int partition) =>
        _leaders.TryGetValue(partition, out var leadership) && leadership.SeenAt == Now ? leadership : null;

    public bool IsRunning(int partition, string server) => _lastRound.GetValueOrDefault((partition, server)) is not null;

    /// <summary>Returns the status that a replica reported in the last round, or null.</summary>
    public RaftStatus? StatusOf(int partition, string server) => _lastRound.GetValueOrDefault((partition, server));

    /// <summary>Returns why a replica serves no requests, or null. A nonvoter that is catching up has no problem.</summary>
    public static string? ProblemOf(RaftStatus? status) =>
        status is not null && (status.Failure is not null || status.Configuration.IsVoter(status.ServerId))
            ? status.NotServing
            : null;

    /// <summary>Returns the problem that a replica reported in the last round, or null.</summary>
    public string? ProblemOf(int partition, string server) => ProblemOf(_lastRound.GetValueOrDefault((partition, server)));

    /// <summary>Whether a replica is a voter and has applied everything that was committed one polling round ago.</summary>
    public bool CouldLead(int partition, string server) =>
        LeaderOf(partition) is { } leadership && leadership.Status.Configuration.IsVoter(new ServerId(server))
        && _lastRound.GetValueOrDefault((partition, server)) is { NotServing: null, Lagging: null } status
        && (status.ReleaseConflict is null || leadership.Status.ReleaseConflict is not null)
        && status.LastApplied >= leadership.CommittedBefore;

    /// <summary>Whether a replica is so much slower than its leader that it would give the leadership back.</summary>
    public bool IsSlowerThanLeader(int partition, string server) => LeaderOf(partition) is { } leadership
        && _lastRound.GetValueOrDefault((partition, server))?.Pace.IsMuchSlowerThan(leadership.Status.Pace) == true;

    /// <summary>
    /// Records an attempt to transfer a partition's leadership. A failed transfer stalls commands too, so it delays the next
    /// one just as a successful transfer does.
    /// </summary>
    public void RecordTransfer(int partition) => _leaders[partition] = _leaders[partition] with { Since = Now };

    private static bool Lags(RaftStatus status, RaftStatus before) => status.Configuration.IsVoter(status.ServerId)
        && (status.DurableIndex < before.LastLogIndex || (status.NotServing is null && status.LastApplied < before.CommitIndex));

    private Leadership? TrackLeader(Partition partition)
    {
        var before = _leaders.GetValueOrDefault(partition.Id);
        var status = partition.Replicas.Select(server => _lastRound.GetValueOrDefault((partition.Id, server)))
            .Where(static one => one?.Role == RaftRole.Leader).MaxBy(static one => one!.Term);
        if (status is null)
        {
            return before;
        }

        if (before is null)
        {
            return new Leadership(
                partition.Id, status, Now, status.Term > FirstTermWithLeader ? Now : null, status.CommitIndex, null);
        }

        var committed = before.Status.CommitIndex;
        var load = Math.Max(0, status.CommitIndex - committed) / Math.Max(0.001, (Now - before.SeenAt).TotalSeconds);
        return new Leadership(
            partition.Id, status, Now, status.Term == before.Status.Term ? before.Since : Now, committed,
            double.Lerp(before.Load ?? load, load, WeightOfNewLoad))
        {
            HasCatchingUpReplica = status.Followers.Any(follower => IsMakingProgress(follower, status, before.Status)),
        };
    }

    private static bool IsMakingProgress(FollowerStatus follower, RaftStatus leader, RaftStatus before) =>
        !leader.Configuration.IsVoter(follower.ServerId) && follower.MatchIndex < before.CommitIndex
        && before.Followers.FirstOrDefault(one => one.ServerId == follower.ServerId) is { } earlier
        && (follower.MatchIndex > earlier.MatchIndex || follower.Transfer != earlier.Transfer);
}

/// <summary>A partition's leader, as observed by a <see cref="Survey"/>.</summary>
/// <param name="Partition">The partition's ID.</param>
/// <param name="Status">The leader's last status report.</param>
/// <param name="SeenAt">The end of the round in which that report arrived.</param>
/// <param name="Since">An upper bound on the time of the last leadership transfer; null if there was none.</param>
/// <param name="CommittedBefore">The commit index in the previous report.</param>
/// <param name="Load">The smoothed number of entries per second; null after only one report.</param>
internal sealed record Leadership(
    int Partition, RaftStatus Status, TimeSpan SeenAt, TimeSpan? Since, long CommittedBefore, double? Load)
{
    public string Server => Status.ServerId.Value;

    /// <summary>Whether a lagging nonvoter made progress in the last polling round.</summary>
    public bool HasCatchingUpReplica { get; init; }
}
