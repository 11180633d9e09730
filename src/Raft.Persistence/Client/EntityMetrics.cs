using System.Diagnostics.Metrics;

namespace Raft.Persistence.Client;

/// <summary>The metrics of a process's persistence plugins; see docs/reference/metrics.md.</summary>
internal sealed class EntityMetrics(string group)
{
    public const string MeterName = "Raft.Persistence";

    private static readonly Meter Meter = new(MeterName, RaftTelemetry.Version);

    private static readonly InstrumentAdvice<double> DurationBuckets = new()
    {
        HistogramBucketBoundaries = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 20],
    };

    private static readonly Histogram<double> WriteDuration = Meter.CreateHistogram(
        "raft.persistence.write.duration", "s", "The time from a write's arrival at the journal until its response.",
        null, DurationBuckets);

    private static readonly Histogram<double> RecoveryDuration = Meter.CreateHistogram(
        "raft.persistence.recovery.duration", "s", "The time taken to replay an entity's events.", null, DurationBuckets);

    private static readonly Counter<long> Events = Meter.CreateCounter<long>(
        "raft.persistence.events", "{event}", "Events that entities wrote, by result: stored, rejected, conflict or failed.");

    private static readonly Counter<long> Commands = Meter.CreateCounter<long>(
        "raft.persistence.commands", "{command}", "Commands that carried events to the group, excluding retries.");

    private static readonly Counter<long> Reads = Meter.CreateCounter<long>(
        "raft.persistence.reads", "{read}", "Pages and other query results that were read, by source: own or leader.");

    private static readonly Counter<long> Failures = Meter.CreateCounter<long>(
        "raft.persistence.failures", "{failure}",
        "Failed operations other than writes, by activity: recovery, deletion or snapshot.");

    private static readonly Counter<long> ChangedPayloads = Meter.CreateCounter<long>(
        "raft.persistence.changed", "{payload}",
        "Payloads that were rejected because their serializer changes them, by kind: event or snapshot.");

    private readonly KeyValuePair<string, object?> _group = new("group", group);

    public void RecordWrite(TimeSpan duration) => WriteDuration.Record(duration.TotalSeconds, _group);

    public void RecordRecovery(TimeSpan duration) => RecoveryDuration.Record(duration.TotalSeconds, _group);

    public void RecordEvents(int events, string result) => Events.Add(events, _group, new("result", result));

    public void RecordCommand() => Commands.Add(1, _group);

    public void RecordRead(string source) => Reads.Add(1, _group, new("source", source));

    public void RecordChangedPayload(string kind) => ChangedPayloads.Add(1, _group, new("kind", kind));

    public void RecordFailure(string activity) => Failures.Add(1, _group, new("activity", activity));
}
