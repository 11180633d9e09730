using Raft.Settings;

namespace Raft.Hosting;

/// <summary>Declares the type of each setting below <c>raft</c>. A default does not show it: 0 may be a size.</summary>
internal static class SettingTypes
{
    private static readonly (SettingType Type, string[] Paths)[] Declarations =
    [
        (SettingType.Duration,
        [
            "admission.enqueue-timeout", "backup.interval", "discovery.remove-after", "discovery.stable-for",
            "election-timeout", "health.max-blocked", "health.max-clock-skew", "health.max-lag", "heartbeat-timeout",
            "integrity.check-interval", "integrity.scrub-interval", "journal.stall-timeout", "leader-lease-timeout",
            "log-time-interval", "outbox.drain-timeout", "outbox.max-backoff",
            "outbox.min-backoff", "outbox.stuck-after", "outbox.timeout", "partitions.interval", "partitions.replace-after",
            "partitions.retire-after", "persistence.read-timeout", "persistence.resend-after", "persistence.write-timeout",
            "quiesce-after", "reads.max-clock-drift", "reads.timeout", "sessions.timeout",
            "snapshots.interval", "snapshots.max-age", "snapshots.threshold-apply-time", "transactions.timeout",
            "transactions.idempotency-retention",
        ]),
        (SettingType.Size,
        [
            "admission.disk-reserve", "admission.max-bytes-in-flight", "admission.max-command-bytes",
            "admission.max-response-bytes", "integrity.scrub-bytes-per-second", "journal.cache-bytes",
            "node-mailbox.max-bytes", "outbox.max-bytes", "partitions.max-bytes-per-second", "persistence.max-waiting-bytes",
            "persistence.page-bytes", "replication.max-bytes-per-message", "sessions.max-result-bytes",
            "sessions.max-retained-bytes", "snapshots.max-log-bytes", "snapshots.max-restore-bytes",
            "snapshots.threshold-bytes", "snapshots.trailing-bytes", "storage.segment-size", "transactions.max-bytes",
            "transactions.quota", "watch.max-bytes",
        ]),
        (SettingType.Integer,
        [
            "backup.keep", "discovery.bootstrap-expect", "discovery.min-voters", "disk-dispatcher.dedicated-threads.count",
            "disk-dispatcher.throughput", "integrity.max-repairs", "leader-priority", "node-dispatcher.throughput",
            "node-mailbox.max-requests", "outbox.max-attempts", "outbox.max-concurrency", "partitions.replicas",
            "partitions.slots-per-move", "replication.max-entries-per-message",
            "sessions.max-sessions", "snapshots.retain",
            "snapshots.threshold-entries", "snapshots.trailing-entries", "state-machine-dispatcher.dedicated-threads.count",
            "state-machine-dispatcher.throughput", "timers.max-attempts",
        ]),
        (SettingType.Boolean,
        [
            "accept-remote-shutdown", "client-only", "discovery.enabled", "inbound-filter.application-messages",
            "inbound-filter.enabled", "integrity.check-replay", "membership.replace-lost-journals", "outbox.paused",
            "persistence.reject-changed-payloads", "pre-vote", "reads.lease", "shutdown-on-remove",
            "snapshots.restore-on-start", "timers.paused", "tls.clients-in-cluster", "tls.insecure",
        ]),
        (SettingType.Choice,
        [
            "apply-on-follower", "discovery.join-as", "remoting.transport", "storage.provider", "tls.clients",
            "tls.default-role", "tls.identities",
        ]),
        (SettingType.Choices, ["object-formats"]),
        (SettingType.List, ["inbound-filter.serializers", "types"]),
        (SettingType.Names, ["backup.except-groups"]),
        (SettingType.Text,
        [
            "backup.directory", "discovery.hosts", "discovery.role", "disk-dispatcher.executor", "disk-dispatcher.type",
            "dispatcher", "group", "journal.plugin", "node-dispatcher.executor", "node-dispatcher.type",
            "node-mailbox.mailbox-type", "partitions.zone", "server-id", "snapshots.plugin",
            "state-machine-dispatcher.executor", "state-machine-dispatcher.type", "state-machine.dispatcher",
            "state-machine.max-version", "state-machine.name", "storage.connection-string", "storage.directory",
            "tls.authority",
        ]),
    ];

    public static IReadOnlyDictionary<string, SettingType> ByPath { get; } = Declarations
        .SelectMany(static declared => declared.Paths.Select(path => (path, declared.Type)))
        .ToDictionary(StringComparer.Ordinal);
}
