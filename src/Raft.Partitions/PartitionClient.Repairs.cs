using Raft.Partitions.Client;
using Raft.Partitions.Messages;
using Raft.Partitions.Planning;

namespace Raft.Partitions;

// The repairs of a lost partition and of a lost map.
public sealed partial class PartitionClient
{
    // Each survey takes a second or more, so replicas that are starting or electing have time to show it.
    private const int SurveysUntilLost = 10;

    private static readonly TimeSpan RecoveryPollInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan RecoveryTimeout = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Starts recovering a partition that has lost its majority: one surviving replica becomes its only member, and the servers
    /// then add replicas again. <b>Writes that this replica lacks are lost, even acknowledged ones.</b>
    /// </summary>
    /// <param name="partition">The partition's ID.</param>
    /// <param name="server">The server whose replica is kept; by default, the one with the newest log that responds.</param>
    /// <param name="cancellationToken">Cancels the wait. The recovery may still start.</param>
    /// <returns>The updated map. The recovery has finished when <see cref="Partition.IsRecovering"/> is false.</returns>
    /// <remarks>
    /// The servers of the lost replicas must be stopped, and not merely cut off. They may be started again later. The other
    /// replicas are deleted once the recovered one serves. A split or merge of this partition is cancelled. The replica's
    /// uncommitted entries become committed, even a write whose retry had another result on the lost replicas.
    /// </remarks>
    /// <exception cref="RaftRequestException">
    /// The partition has a leader or a majority, the survivor is missing or has no state, or the request's outcome is unknown.
    /// </exception>
    public async Task<PartitionMap> RecoverAsync(
        int partition, string? server = null, CancellationToken cancellationToken = default)
    {
        var lost = await FindLostAsync(partition, cancellationToken).ConfigureAwait(false);
        var survivors = lost.Survivors.Select(static status => status.ServerId.Value).ToList();
        if (server is null && survivors.Count == 0 && lost.Partition.IsRecovering)
        {
            throw Refused($"partition {partition} is already being recovered from {lost.Partition.Wanted[0]}; see that server's "
                + "log. To recover whatever replica a server has now, name that server (--from)");
        }

        server ??= survivors.FirstOrDefault()
            ?? throw Refused($"no replica of partition {partition} responds with data; start one, or reset the partition");

        if (lost.FindObstacle(server) is { } obstacle)
        {
            throw Refused(obstacle);
        }

        // During a recovery the other replicas are stopped, and cannot respond.
        return survivors.Contains(server) || (lost.Partition.IsRecovering && lost.Partition.Replicas.Contains(server))
            ? await ChangeAsync(lost.RecoverFrom(server), cancellationToken).ConfigureAwait(false)
            : throw Refused($"{server} has no surviving replica of partition {partition}; use: {string.Join(", ", survivors)}");
    }

    /// <summary>
    /// Brings all partitions back after a lost quorum: recovers each that has lost its majority from its newest surviving
    /// replica, and rebuilds the map if it was recovered or lost. <b>Writes that those replicas lack are lost, even acknowledged
    /// ones.</b> After a failure, call this method again.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait. Recoveries that have begun continue.</param>
    /// <returns>The map, once each partition with slots has a leader.</returns>
    /// <remarks>
    /// Every server that still has replicas must be a running member of the map's group, and the others must be stopped. A
    /// partition counts as lost after ten seconds without a majority, unless a running server's replica may still be starting.
    /// </remarks>
    /// <exception cref="RaftRequestException">
    /// Some partitions are not back, as the message says, or the request's outcome is unknown.
    /// </exception>
    public async Task<PartitionMap> RecoverAllAsync(CancellationToken cancellationToken = default)
    {
        var map = await GetMapAsync(cancellationToken).ConfigureAwait(false);
        if (map.NeedsRebuild && !map.IsRebuilding)
        {
            map = await ChangeAsync(new AdoptReplicas(), cancellationToken).ConfigureAwait(false);
        }

        var lost = await FindAllLostAsync(map, cancellationToken).ConfigureAwait(false);
        var undecided = lost.FindAll(static one => !one.HasClearChoice);
        foreach (var partition in lost.Except(undecided))
        {
            var recover = partition.RecoverFrom(partition.Survivors[0].ServerId.Value);
            await ChangeAsync(recover, cancellationToken).ConfigureAwait(false);
        }

        map = await AwaitRecoveriesAsync(cancellationToken).ConfigureAwait(false);
        if (map.NeedsRebuild)
        {
            return await RebuildMapAsync(force: false, cancellationToken).ConfigureAwait(false);
        }

        if (undecided.Count > 0)
        {
            var ids = string.Join(", ", undecided.Select(static one => one.Partition.Id));
            throw Unfinished($"these partitions are still lost: {ids}. No replica survives, the newest has no state, or one "
                + "on a running server does not respond; see 'raftctl partition recover ID'");
        }

        await AwaitLeadersAsync(map, cancellationToken).ConfigureAwait(false);
        return map;
    }

    /// <summary>
    /// Gives the slots of a partition that has lost its majority to a new, empty partition. <b>All their data is lost</b>, but
    /// surviving replicas are only stopped, and keep their directories.
    /// </summary>
    /// <param name="partition">The partition's ID.</param>
    /// <param name="cancellationToken">Cancels the wait. The request may still be applied.</param>
    /// <returns>
    /// The updated map. The new partition has the ID <see cref="PartitionMap.LastId"/>, and serves once it
    /// <see cref="Partition.IsBootstrapped"/>.
    /// </returns>
    /// <remarks>
    /// The servers of the lost replicas must be stopped, and not merely cut off. They may be started again later. The slots'
    /// indexes and fencing tokens continue above all earlier ones. A split or merge of this partition is cancelled.
    /// </remarks>
    /// <exception cref="RaftRequestException">
    /// The partition has a leader or a majority, or the request's outcome is unknown.
    /// </exception>
    public async Task<PartitionMap> ResetAsync(int partition, CancellationToken cancellationToken = default)
    {
        var lost = await FindLostAsync(partition, cancellationToken).ConfigureAwait(false);
        return await ChangeAsync(new ResetPartition(partition, lost.Partition.Changed), cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Rebuilds a partition map from the partitions' replicas, after its group was recovered or it was lost on all servers. All
    /// servers with replicas must be members of the map's group. After a failure, call this method again.
    /// </summary>
    /// <param name="force">
    /// Whether to finish although partitions do not respond or slots are missing. If exactly one partition does not respond,
    /// it gets the missing slots, and can be recovered; otherwise they begin empty.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait. The rebuild may be left unfinished.</param>
    /// <returns>The rebuilt map, which has the lost map's identity.</returns>
    /// <exception cref="RaftRequestException">
    /// The map is not lost, a server or a partition did not respond, or the request's outcome is unknown.
    /// </exception>
    public async Task<PartitionMap> RebuildMapAsync(bool force = false, CancellationToken cancellationToken = default)
    {
        var map = await GetMapAsync(cancellationToken).ConfigureAwait(false);
        map = map.IsRebuilding ? map : await ChangeAsync(new AdoptReplicas(), cancellationToken).ConfigureAwait(false);
        var claims = await Task.WhenAll(map.Partitions.Select(ReadAsync)).ConfigureAwait(false);
        var plan = new RebuildPlan(
            map, claims.Where(static one => one.Claim is not null).ToDictionary(static one => one.Id, static one => one.Claim!));
        if (!force && plan.Gap is not null)
        {
            throw Refused($"the rebuild is unfinished: {plan.Gap}. Start the missing servers and add them to the map's group, "
                + "or run 'raftctl partition recover-all' if partitions have lost their majority. Then try again; force the "
                + "rebuild only if no replica of the missing slots is left");
        }

        // Only the lost map knew whether a partition's slots had since moved to, or been reset in, a partition that is lost too.
        var rebuild = plan.ToCommand();
        var responding = claims.Where(one => one.Claim is not null && rebuild.Partitions.Any(kept => kept.Id == one.Id));
        await Task.WhenAll(responding.Select(one => AlignAsync(one.Id))).ConfigureAwait(false);
        return await ChangeAsync(rebuild, cancellationToken).ConfigureAwait(false);

        async Task AlignAsync(int partition)
        {
            var command = PartitionJson.Write(plan.AlignmentOf(partition));
            using var group = Connect(map, partition);
            await group.Client.ApplyAsync(command, cancellationToken: cancellationToken).ConfigureAwait(false);
        }

        async Task<(int Id, Ownership? Claim)> ReadAsync(Partition partition)
        {
            try
            {
                var query = PartitionJson.Write<PartitionQuery>(new ReadOwnership());
                using var group = Connect(map, partition.Id);
                var read = await group.Client.ReadAsync(query, cancellationToken: cancellationToken).ConfigureAwait(false);
                return (partition.Id, PartitionJson.Read<Ownership>(read.Result));
            }
            catch (RaftRequestException)
            {
                // The plan reports the partition as not responding.
                return (partition.Id, null);
            }
        }
    }

    /// <summary>Polls the replicas of a partition that is to be recovered or reset.</summary>
    /// <exception cref="RaftRequestException">The partition is not lost.</exception>
    internal async Task<LostPartition> FindLostAsync(int partition, CancellationToken cancellationToken)
    {
        var map = await GetMapAsync(cancellationToken).ConfigureAwait(false);
        var survey = await ClientSurvey.RunAsync(_groups, map, MapGroup.Time, cancellationToken).ConfigureAwait(false);
        return LostPartition.Find(map, survey, partition, out var refusal) ?? throw Refused(refusal);
    }

    /// <summary>Returns the partitions that are lost in every one of several surveys, other than those being recovered.</summary>
    private async Task<List<LostPartition>> FindAllLostAsync(PartitionMap map, CancellationToken cancellationToken)
    {
        var suspects = map.Partitions.Where(static one => !one.IsRecovering).Select(static one => one.Id).ToList();
        List<LostPartition> lost = [];
        for (var round = 0; round < SurveysUntilLost && suspects.Count > 0; round++)
        {
            var survey = await ClientSurvey.RunAsync(_groups, map, MapGroup.Time, cancellationToken).ConfigureAwait(false);
            lost = [.. suspects.Select(id => LostPartition.Find(map, survey, id, out _)).OfType<LostPartition>()];
            suspects = lost.ConvertAll(static one => one.Partition.Id);
        }

        return lost;
    }

    private async Task<PartitionMap> AwaitRecoveriesAsync(CancellationToken cancellationToken)
    {
        var startedAt = MapGroup.Time.GetTimestamp();
        while (true)
        {
            var map = await GetMapAsync(cancellationToken).ConfigureAwait(false);
            var recovering = map.Partitions.Where(static one => one.IsRecovering).Select(static one => one.Id).ToList();
            if (recovering.Count == 0)
            {
                return map;
            }

            if (MapGroup.Time.GetElapsedTime(startedAt) > RecoveryTimeout)
            {
                throw Unfinished($"these partitions are still recovering: {string.Join(", ", recovering)}. Run the command "
                    + "again; if they do not finish, see the logs of their servers");
            }

            await Task.Delay(RecoveryPollInterval, MapGroup.Time, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task AwaitLeadersAsync(PartitionMap map, CancellationToken cancellationToken)
    {
        var leaderless = map.Owners.Distinct().Order().ToList();
        for (var round = 0; round < SurveysUntilLost && leaderless.Count > 0; round++)
        {
            var survey = await ClientSurvey.RunAsync(_groups, map, MapGroup.Time, cancellationToken).ConfigureAwait(false);
            leaderless.RemoveAll(id => survey.LeaderOf(id) is not null);
        }

        if (leaderless.Count > 0)
        {
            throw Unfinished($"these partitions are not lost, but have no leader: {string.Join(", ", leaderless)}. Check the "
                + "links between their servers, and see 'raftctl status'");
        }
    }

    // Other partitions may have been recovered by then, so the outcome is not "not done".
    private static RaftRequestException Unfinished(string reason) =>
        new(new DeadlineExceeded(RaftOutcome.Unknown, Attempts: 1, reason));

    private static RaftRequestException Refused(string reason) => new(new ConfigurationRefused(reason));
}
