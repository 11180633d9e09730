using System.Diagnostics.Metrics;

namespace Raft.Actors.Common.Telemetry;

/// <summary>
/// The library's metric instruments. The process has one meter, and tags identify the server. Nothing is measured without a
/// listener. Dashboards and alerts depend on the names, which are all listed in
/// Raft.Tests/Actors/Common/Telemetry/Golden/metrics.txt.
/// </summary>
internal static class Instruments
{
    private static readonly Meter Meter = new(RaftTelemetry.MeterName, RaftTelemetry.Version);

    // The buckets range from an fsync on a fast disk to latencies that indicate a fault, and include the alert thresholds.
    private static readonly InstrumentAdvice<double> LatencyBuckets = new()
    {
        HistogramBucketBoundaries =
        [
            0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.15, 0.25, 0.5, 1, 2.5, 5, 10,
        ],
    };

    private static readonly InstrumentAdvice<double> LongDurationBuckets = new()
    {
        HistogramBucketBoundaries = [0.01, 0.05, 0.1, 0.5, 1, 5, 10, 30, 60, 300, 900, 3600],
    };

    private static readonly InstrumentAdvice<int> BatchSizeBuckets = new()
    {
        HistogramBucketBoundaries = [1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 4096],
    };

    public static Counter<long> LeaderChanges { get; } = Meter.CreateCounter<long>(
        "raft.leader.changes", "{change}", "The number of leader changes that this server has seen, including its own election.");

    public static Counter<long> Elections { get; } = Meter.CreateCounter<long>(
        "raft.elections", "{election}", "The number of elections in which this server was a candidate, by result: won or lost.");

    public static Counter<long> NodeRestarts { get; } = Meter.CreateCounter<long>(
        "raft.node.restarts", "{restart}",
        "The number of times that the server's node failed and was restarted in this process.");

    public static Counter<long> ProposalsCommitted { get; } = Meter.CreateCounter<long>(
        "raft.proposals.committed", "{proposal}", "The number of client proposals that this server committed as the leader.");

    public static Counter<long> ProposalsRefused { get; } = Meter.CreateCounter<long>(
        "raft.proposals.refused", "{proposal}",
        "The number of client proposals that this server refused, by reason. They were not applied.");

    public static Counter<long> ProposalsLost { get; } = Meter.CreateCounter<long>(
        "raft.proposals.lost", "{proposal}",
        "The number of client proposals whose outcome is unknown, because the leader stepped down or stopped before they were "
            + "committed.");

    public static Histogram<double> CommitDuration { get; } = Meter.CreateHistogram(
        "raft.commit.duration", "s",
        "The time from appending a proposal to committing it, for the oldest proposal of each batch.",
        advice: LatencyBuckets);

    public static Histogram<double> JournalWriteDuration { get; } = Meter.CreateHistogram(
        "raft.journal.write.duration", "s", "The time that the journal takes to make a write durable.", advice: LatencyBuckets);

    public static Histogram<int> JournalWriteBatch { get; } = Meter.CreateHistogram(
        "raft.journal.write.batch", "{entry}", "The number of log entries per journal write.", advice: BatchSizeBuckets);

    public static Histogram<double> ApplyDuration { get; } = Meter.CreateHistogram(
        "raft.apply.duration", "s", "The time that the state machine takes to apply a batch of commands.",
        advice: LatencyBuckets);

    public static Histogram<int> ApplyBatch { get; } = Meter.CreateHistogram(
        "raft.apply.batch", "{command}", "The number of commands per batch applied to the state machine.",
        advice: BatchSizeBuckets);

    public static Histogram<double> RoundTrip { get; } = Meter.CreateHistogram(
        "raft.replication.rtt", "s", "The time from sending a heartbeat to a follower until the leader handles the response.",
        advice: LatencyBuckets);

    public static Histogram<double> SnapshotDuration { get; } = Meter.CreateHistogram(
        "raft.snapshot.duration", "s", "The time to take a snapshot or to install one from the leader, by activity.",
        advice: LongDurationBuckets);

    public static Counter<long> SnapshotFailures { get; } = Meter.CreateCounter<long>(
        "raft.snapshot.failures", "{snapshot}",
        "The number of snapshots that could not be taken, sent or received.");

    public static Counter<long> Repairs { get; } = Meter.CreateCounter<long>(
        "raft.integrity.repairs", "{repair}",
        "The number of times that this server replaced a damaged or diverged state, snapshot or segment.");

    public static Histogram<double> ClientDuration { get; } = Meter.CreateHistogram(
        "raft.client.duration", "s", "The time that a client takes for a request, including its queue and its retries.",
        advice: LatencyBuckets);

    public static Counter<long> ClientRetries { get; } = Meter.CreateCounter<long>(
        "raft.client.retries", "{attempt}", "The number of times that a client has sent a request again.");

    public static Counter<long> ClientFailures { get; } = Meter.CreateCounter<long>(
        "raft.client.failures", "{request}", "The number of requests for which a client has returned a failure.");

    public static ObservableGauge<int> IntegrityProblem { get; } = Gauge<int>(
        "raft.integrity.problem", null,
        "1 if this server has detected damage, divergence or a state that no snapshot can store, otherwise 0.",
        static server => server.Integrity.Problem is null ? 0 : 1);

    public static ObservableGauge<int> Isolated { get; } = Gauge<int>(
        "raft.integrity.isolated", null, "1 if this server refuses clients because its state is not trusted, otherwise 0.",
        static server => server.Integrity.IsIsolated ? 1 : 0);

    public static ObservableGauge<long> CheckIndex { get; } = Gauge<long>(
        "raft.integrity.check.index", null, "The log index of the last consistency check, or 0 if there was none since startup.",
        static server => server.Integrity.LastCheck?.Index ?? 0);

    public static ObservableGauge<int> HasLeader { get; } = Gauge<int>(
        "raft.has_leader", null, "1 if this server knows a leader, otherwise 0.",
        static server => server.State.LeaderId.IsNone ? 0 : 1);

    public static ObservableGauge<int> IsLeader { get; } = Gauge<int>(
        "raft.is_leader", null, "1 if this server is the leader, otherwise 0.", static server => server.IsLeader ? 1 : 0);

    public static ObservableGauge<long> Term { get; } = Gauge<long>(
        "raft.term", null, "The server's current term.", static server => server.State.Term);

    public static ObservableGauge<long> CommitIndex { get; } = Gauge<long>(
        "raft.commit.index", null, "The index of the last log entry that this server knows to be committed.",
        static server => server.CommitIndex);

    public static ObservableGauge<long> ApplyIndex { get; } = Gauge<long>(
        "raft.apply.index", null, "The index of the last log entry that the server's state machine has applied.",
        static server => server.LastApplied);

    public static ObservableGauge<int> ProposalsPending { get; } = Gauge<int>(
        "raft.proposals.pending", "{proposal}",
        "The number of proposals that this server accepted as the leader and has not applied yet.",
        static server => server.ProposalsPending);

    public static ObservableGauge<int> MailboxLength { get; } = Gauge<int>(
        "raft.mailbox.length", "{message}", "The number of messages in the mailbox of the server's node.",
        static server => server.MailboxLength);

    public static ObservableGauge<int> Voters { get; } = Gauge<int>(
        "raft.voters.configured", "{server}", "The number of voters in the configuration. Reported by the leader only.",
        static server => server.IsLeader ? server.State.Configuration.Voters.Length : null);

    public static ObservableGauge<int> ReachableVoters { get; } = Gauge<int>(
        "raft.voters.reachable", "{server}",
        "The number of voters that respond to the leader, including the leader. Reported by the leader only.",
        static server => server.IsLeader ? server.ReachableVoters : null);

    public static ObservableGauge<int> ToleratedFailures { get; } = Gauge<int>(
        "raft.failures.tolerated", "{server}",
        "How many more voters may fail before the group loses its quorum. Reported by the leader only.",
        static server => server.IsLeader ? server.ReachableVoters - server.State.Configuration.QuorumSize : null);

    public static ObservableGauge<long> LogCacheSize { get; } = Gauge<long>(
        "raft.log.cache.size", "By", "The size of the log entries that the server holds in memory.",
        static server => server.LogCacheBytes);

    public static ObservableGauge<long> SnapshotSize { get; } = Gauge<long>(
        "raft.snapshot.size", "By", "The size of the server's newest snapshot.", static server => server.Snapshot?.Bytes);

    public static ObservableGauge<double> SnapshotAge { get; } = Gauge<double>(
        "raft.snapshot.age", "s",
        "The time since the newest snapshot was completed, or since the node recovered it from its journal.",
        static server => server.Snapshot is { } snapshot ? server.AgeOf(snapshot.At) : null);

    public static ObservableGauge<long> DiskFree { get; } = Gauge<long>(
        "raft.disk.free", "By", "The free space on the server's disk.", static server => server.Disk?.FreeBytes);

    public static ObservableGauge<long> DiskReserve { get; } = Gauge<long>(
        "raft.disk.reserve", "By", "The free space that the server keeps for deletions and for its next snapshot.",
        static server => server.Disk?.ReserveBytes);

    public static ObservableGauge<long> QuotaUsed { get; } = Gauge<long>(
        "raft.quota.used", "By", "The size of the server's rows, keys or locks, as their quota counts it.",
        static server => server.Quota is { IsKnown: true } level ? level.TotalBytes : null);

    public static ObservableGauge<double> QuotaUtilization { get; } = Gauge<double>(
        "raft.quota.utilization", null, "The used fraction of the quota.",
        static server => server.Quota is { IsKnown: true } level ? level.Utilization : null);

    public static Histogram<double> CommandDuration { get; } = Meter.CreateHistogram(
        "raft.command.duration", "s", "The time that the leader takes to run the handler of a command or timer.",
        advice: LatencyBuckets);

    public static Counter<long> CommandFailures { get; } = Meter.CreateCounter<long>(
        "raft.command.failures", "{command}",
        "The number of commands, timers and steps of a backfill that failed, and were rolled back.");

    public static Counter<long> CommandRows { get; } = Meter.CreateCounter<long>(
        "raft.command.rows", "{row}", "The number of rows and index entries that the handlers of commands have read.");

    public static Histogram<double> QueryDuration { get; } = Meter.CreateHistogram(
        "raft.query.duration", "s", "The time that a server takes to run a typed query.", advice: LatencyBuckets);

    public static Counter<long> QueryRows { get; } = Meter.CreateCounter<long>(
        "raft.query.rows", "{row}", "The number of rows and index entries that typed queries have read.");

    public static Counter<long> QueryFailures { get; } = Meter.CreateCounter<long>(
        "raft.query.failures", "{query}", "The number of typed queries that threw, or were ended while they ran.");

    public static Counter<long> OutboxFailures { get; } = Meter.CreateCounter<long>(
        "raft.outbox.failures", "{attempt}", "The number of failed attempts to deliver an outbox message. They are retried.");

    public static ObservableGauge<int> OutboxMessages { get; } = Gauge<int>(
        "raft.outbox.messages", "{message}", "The number of messages whose delivery is not confirmed yet.",
        static server => server.Effects?.Messages);

    public static ObservableGauge<double> OutboxAge { get; } = Gauge<double>(
        "raft.outbox.age", "s", "How long the oldest undelivered message has waited, or 0 if there is none.",
        static server => server.OutboxAge?.TotalSeconds);

    public static ObservableGauge<int> OutboxParked { get; } = Gauge<int>(
        "raft.outbox.parked", "{message}", "The number of messages that wait for an operator to retry or drop them.",
        static server => server.Effects?.ParkedMessages);

    public static ObservableGauge<int> TimersPending { get; } = Gauge<int>(
        "raft.timers.pending", "{timer}", "The number of timers that have yet to fire.", static server => server.Effects?.Timers);

    public static ObservableGauge<int> TimersParked { get; } = Gauge<int>(
        "raft.timers.parked", "{timer}", "The number of timers that wait for an operator to retry or drop them.",
        static server => server.Effects?.ParkedTimers);

    public static ObservableGauge<int> EffectsPaused { get; } = Gauge<int>(
        "raft.effects.paused", null, "1 if an operator or a restore has paused the timers or the outbox, otherwise 0.",
        static server => server.Effects is { } effects ? Convert.ToInt32(effects.Paused != EffectKinds.None) : null);

    public static ObservableGauge<double> ArchiveLag { get; } = Gauge<double>(
        "raft.archive.lag", "s", "How far the log archive is behind, which is what the loss of all servers would cost.",
        static server => server.DescribeArchive?.Invoke().Lag?.TotalSeconds);

    public static ObservableGauge<int> ArchiveHealthy { get; } = Gauge<int>(
        "raft.archive.healthy", null, "1 if the server's health check of the log archive passes, otherwise 0.",
        static server => server.DescribeArchive?.Invoke() is { NotArchived: null } archive
            ? Convert.ToInt32(archive.Problem is null)
            : null);

    public static ObservableGauge<int> ArchiveLost { get; } = Gauge<int>(
        "raft.archive.lost", null, "1 while the status reports that the log archive has lost restore points, otherwise 0.",
        static server => server.DescribeArchive?.Invoke() is { NotArchived: null } archive
            ? Convert.ToInt32(archive.Loss is not null)
            : null);

    public static ObservableGauge<double> ArchivePeriod { get; } = Gauge<double>(
        "raft.archive.period", "s", "The length of the newest period that the log archive can restore without a gap.",
        static server => server.DescribeArchive?.Invoke() is { Lag: not null } archive
            ? (archive.ToTimestamp - archive.FromTimestamp) / 1000.0
            : null);

    public static ObservableGauge<long> FollowerLag { get; } = Meter.CreateObservableGauge(
        "raft.follower.lag",
        static () => MeasuredServers.All.SelectMany(static server => server.Followers.Select(
            follower => new Measurement<long>(follower.Lag, server.TagsWith("peer", follower.Id.Value)))),
        "{entry}", "The number of log entries that a follower has not yet stored durably. Reported by the leader only.");

    public static ObservableGauge<double> LastContact { get; } = Meter.CreateObservableGauge(
        "raft.follower.last_contact",
        static () => MeasuredServers.All.SelectMany(static server => server.Followers.Select(
            follower => new Measurement<double>(server.AgeOf(follower.LastContact), server.TagsWith("peer", follower.Id.Value)))),
        "s", "The time since the leader sent the last heartbeat that a follower acknowledged. Reported by the leader only.");

    /// <summary>The counters that start at zero with only the group and the server as tags.</summary>
    public static ImmutableArray<Counter<long>> Counters { get; } =
    [
        LeaderChanges, NodeRestarts, ProposalsCommitted, ProposalsLost, SnapshotFailures, Repairs, OutboxFailures,
        CommandFailures,
    ];

    /// <summary>Creates a gauge with one measurement per running server. Servers whose value is null are omitted.</summary>
    private static ObservableGauge<T> Gauge<T>(string name, string? unit, string description, Func<ServerMetrics, T?> read)
        where T : struct =>
        Meter.CreateObservableGauge(
            name,
            () => MeasuredServers.All
                .Select(server => (Value: read(server), Tags: server.TagsWith()))
                .Where(static measured => measured.Value is not null)
                .Select(static measured => new Measurement<T>(measured.Value!.Value, measured.Tags)),
            unit, description);
}
