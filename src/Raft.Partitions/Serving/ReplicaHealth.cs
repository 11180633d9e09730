using Raft.Actors.Servers.Health;
using Raft.Partitions.Messages;
using Raft.Partitions.Planning;
using Raft.Settings;

namespace Raft.Partitions.Serving;

/// <summary>Checks the health of this server's replicas.</summary>
internal sealed class ReplicaHealth(ActorSystem system, RaftSettings settings)
{
    // The partitions whose local replica has not caught up yet; null until the partition map has been read. Health checks may
    // overlap, which at worst queries a replica twice.
    private volatile int[]? _behind;

    // A row that the release cannot use may move into a partition that has passed its check, so then all must pass at once.
    private volatile bool _wasRefused;

    /// <summary>Describes the first local replica that only a process restart can help; null if there is none.</summary>
    public async Task<string?> FindLivenessProblemAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        var responses = await AskOwnStatusesAsync(timeout, cancellationToken).ConfigureAwait(false);
        return responses.Select(static one => (one.Id, Problem: HealthRules.FindLivenessProblem(one.Response)))
            .Where(static replica => replica.Problem is not null)
            .Select(static replica => $"the replica of partition {replica.Id} needs a restart: {replica.Problem}")
            .FirstOrDefault();
    }

    /// <summary>
    /// Returns why the server is not ready, or null. Readiness, and so a rolling restart, waits until each replica has caught
    /// up and passed its data check once. Later problems are ignored, because one moving or leaderless partition must not take
    /// the server out of service for all others.
    /// </summary>
    public async Task<string?> FindReadinessProblemAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        var before = _behind;
        if (before is [])
        {
            return null;
        }

        if (await ReadMapAsync().ConfigureAwait(false) is not { } map)
        {
            return "the server cannot read the map yet";
        }

        if (map.NeedsRebuild)
        {
            return PartitionMap.RebuildAdvice;
        }

        if (map.Owners.IsEmpty || map.Partitions.Any(candidate => !candidate.IsBootstrapped && map.Owners.Contains(candidate.Id)))
        {
            return "the partitions have not been bootstrapped yet";
        }

        var localPartitions = OwnPartitions(map).Where(id => before is null || _wasRefused || before.Contains(id)).ToList();
        var query = PartitionJson.Write<PartitionQuery>(new ReadMembers());
        var responses = await Task.WhenAll(localPartitions.Select(id => ReadAsync(id, query))).ConfigureAwait(false);
        var checks = await Task.WhenAll(localPartitions.Select((id, index) =>
            responses[index] is null ? Task.FromResult<string?>(null) : FindReleaseProblemAsync(id))).ConfigureAwait(false);
        int[] behind = [.. localPartitions.Where((_, index) => responses[index] is null || checks[index] is not null)];
        if (behind is [] && _wasRefused && await MayHaveMovedAsync().ConfigureAwait(false))
        {
            return "its release has failed the data check, and the slots that are moving cannot be checked again yet";
        }

        if (_behind is not [])
        {
            _behind = behind;
        }

        if (checks.OfType<string>().FirstOrDefault() is { } problem)
        {
            return problem;
        }

        return behind is [] ? null : $"the replicas of these partitions have not caught up yet: {string.Join(", ", behind)}";

        async Task<bool> MayHaveMovedAsync() =>
            map.Move is not null || (await ReadMapAsync().ConfigureAwait(false))?.Generation != map.Generation;

        async Task<PartitionMap?> ReadMapAsync()
        {
            var response = await ReadAsync(Partition.MapId, PartitionJson.Write(new ReadMap(Known: -1))).ConfigureAwait(false);
            return PartitionJson.TryRead<MapResult>(response?.Result)?.Map;
        }

        async Task<string?> FindReleaseProblemAsync(int partition) => JudgeRelease(
            partition, await AskAsync(partition, new GetStatus(), timeout / 2, cancellationToken).ConfigureAwait(false));

        // A follower read completes only after the replica has applied everything that its leader had committed.
        async Task<ReadResult?> ReadAsync(int partition, byte[] serializedQuery) =>
            await AskAsync(partition, new Read(serializedQuery, ReadConsistency.Follower), timeout / 2, cancellationToken)
                .ConfigureAwait(false) as ReadResult;
    }

    /// <summary>
    /// Reports partitions that have at least half of their replicas on removed servers, or whose local replica is down, is not
    /// serving, or is a voter without a leader, and a split or merge that was given up. Returns null if there are none, or if
    /// the partition map is unavailable; the readiness check reports that case.
    /// </summary>
    public async Task<string?> FindReplicationProblemAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (await ReadOwnMapAsync(timeout / 2, cancellationToken).ConfigureAwait(false) is not { } map)
        {
            return null;
        }

        if (map.NeedsRebuild)
        {
            return PartitionMap.RebuildAdvice;
        }

        var stranded = map.Partitions.Where(partition => partition.IsBootstrapped && !map.IsUnused(partition.Id)
            && 2 * partition.Replicas.Count(id => map.FindServer(id) is { IsMember: true }) <= partition.Replicas.Length);
        if (string.Join(", ", stranded.Select(static partition => partition.Id)) is { Length: > 0 } strandedIds)
        {
            return $"most replicas of these partitions are on removed servers: {strandedIds}; keep those servers running until "
                + "the replicas have moved";
        }

        var responses = await AskStatusesAsync(map, timeout / 2, cancellationToken).ConfigureAwait(false);
        var stopped = responses.Select(static one => (one.Id, Problem: Survey.ProblemOf(one.Response as RaftStatus)))
            .Where(static replica => replica.Problem is not null).ToList();
        if (stopped is [var first, .. var others])
        {
            return $"the replica of partition {first.Id} is not serving (see groups/"
                + $"{Partition.GroupOf(settings.Group, first.Id)}/status): {first.Problem}"
                + (others is [] ? null : $"; also partitions {string.Join(", ", others.Select(static other => other.Id))}");
        }

        var leaderless = responses.Where(static one => one.Response is not RaftStatus status
            || (status.LeaderId.IsNone && status.Configuration.IsVoter(status.ServerId)));
        if (string.Join(", ", leaderless.Select(static one => one.Id)) is { Length: > 0 } ids)
        {
            return $"the replicas of these partitions do not respond or know no leader: {ids}; see 'raftctl partition'";
        }

        if (map.ReshapingError is { } error)
        {
            return $"the last split or merge was given up: {error}. Start another, or acknowledge it with 'raftctl partition "
                + "cancel'";
        }

        return null;
    }

    /// <summary>
    /// Describes the first partition whose local replica reports corruption or divergence, and lists the others. Returns null
    /// if there are none.
    /// </summary>
    public async Task<string?> FindIntegrityProblemAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        var responses = await AskOwnStatusesAsync(timeout, cancellationToken).ConfigureAwait(false);
        var problems = responses.Select(static one => (one.Id, (one.Response as RaftStatus)?.Integrity.Problem))
            .Where(static replica => replica.Problem is not null).ToList();
        return problems is [var first, .. var others]
            ? $"partition {first.Id} (raftctl replica verify --partition {first.Id}): {first.Problem}"
                + (others is [] ? null : $"; also partitions {string.Join(", ", others.Select(static other => other.Id))}")
            : null;
    }

    /// <inheritdoc cref="PartitionLister" />
    public async Task<ImmutableArray<(string Group, ImmutableArray<string> Addresses)>?> ListPartitionsAsync(
        TimeSpan timeout, CancellationToken cancellationToken)
    {
        var map = await ReadOwnMapAsync(timeout, cancellationToken).ConfigureAwait(false);
        if (map is null || map.NeedsRebuild || map.Owners.IsEmpty)
        {
            return null;
        }

        return
        [
            .. map.Partitions.Where(partition => map.Owners.Contains(partition.Id))
                .Select(partition => (Partition.GroupOf(settings.Group, partition.Id), map.AddressesOf(partition.Replicas))),
        ];
    }

    private string? JudgeRelease(int partition, object? response)
    {
        switch (response)
        {
            case RaftStatus { IsReleaseRefused: true } refused:
                _wasRefused = true;
                return $"in partition {partition}, {refused.ReleaseConflict}";
            case RaftStatus { IsReleaseUnchecked: true } status:
                return $"the replica of partition {partition} is not ready: {status.Lagging ?? "it has no known leader"}";
            case RaftStatus { IsReleaseUnproven: true } status:
                return $"in partition {partition}, {status.ReleaseConflict ?? "the release is checking new data"}";
            case RaftStatus:
                return null;
            default:
                return $"the replica of partition {partition} does not respond";
        }
    }

    /// <summary>Asks each local replica for its status. The result is empty if the partition map is unavailable.</summary>
    private async Task<(int Id, object? Response)[]> AskOwnStatusesAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        var map = await ReadOwnMapAsync(timeout / 2, cancellationToken).ConfigureAwait(false);
        return map is null ? [] : await AskStatusesAsync(map, timeout / 2, cancellationToken).ConfigureAwait(false);
    }

    private Task<(int Id, object? Response)[]> AskStatusesAsync(
        PartitionMap map, TimeSpan timeout, CancellationToken cancellationToken) =>
        Task.WhenAll(OwnPartitions(map)
            .Select(async id => (id, await AskAsync(id, new GetStatus(), timeout, cancellationToken).ConfigureAwait(false))));

    private async Task<PartitionMap?> ReadOwnMapAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        var read = new Read(PartitionJson.Write(new ReadMap(Known: -1)), ReadConsistency.Stale);
        var result = await AskAsync(Partition.MapId, read, timeout, cancellationToken).ConfigureAwait(false) as ReadResult;
        return PartitionJson.TryRead<MapResult>(result?.Result)?.Map;
    }

    private IEnumerable<int> OwnPartitions(PartitionMap map) => map.Partitions
        .Where(partition =>
            partition.IsBootstrapped && !map.IsUnused(partition.Id) && partition.Replicas.Contains(settings.ServerId.Value))
        .Select(static partition => partition.Id);

    /// <summary>Returns the response of this server's replica, or null after the timeout.</summary>
    private async Task<object?> AskAsync(
        int partition, IRaftRequest request, TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            return await system.ActorSelection($"/user/{ServerPath.NameOf(Partition.GroupOf(settings.Group, partition))}")
                .Ask<object>(request, timeout, cancellationToken).ConfigureAwait(false);
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }
}
