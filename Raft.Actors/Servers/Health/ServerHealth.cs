using Raft.Actors.Common.Telemetry;
using Raft.Settings;

namespace Raft.Actors.Servers.Health;

/// <summary>Runs health checks on this process's server of a group.</summary>
/// <param name="system">The server's actor system.</param>
/// <param name="group">The group's name.</param>
/// <param name="limits">The thresholds at which checks fail.</param>
/// <param name="settingsGroup">The group whose settings apply, if the group has no section of its own.</param>
internal sealed class ServerHealth(ActorSystem system, string group, HealthLimits limits, string? settingsGroup = null)
{
    private readonly Lazy<RaftSettings> _settings =
        new(() => RaftSettings.Create(system.Settings.Config, settingsGroup ?? group));

    private readonly Lazy<RaftStorageSettings> _storage =
        new(() => GroupSections.Read(system.Settings.Config, settingsGroup ?? group, RaftStorageSettings.Read));

    public string Group => group;

    private RaftExtension? Extension => system.HasExtension<RaftExtension>() ? RaftExtension.Get(system) : null;

    private long ReserveBytes => Extension?.MetricsOf(group).Max(static server => server.Disk?.ReserveBytes) ?? 0;

    /// <summary>Runs a health check. Returns a description of the problem, or null if the server is healthy.</summary>
    public async Task<string?> FindProblemAsync(HealthCheckKind kind, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (kind == HealthCheckKind.Disk)
        {
            return FindDiskProblem();
        }

        if (kind == HealthCheckKind.Members)
        {
            var cluster = await ClusterHealth.SurveyAsync(system, group, timeout, cancellationToken);
            return cluster.State == ClusterHealth.Healthy ? null : cluster.Verdict;
        }

        if (kind == HealthCheckKind.Outbox)
        {
            return FindInReplicas(replica => HealthRules.FindEffectProblem(replica.Effects, replica.OutboxAge, _settings.Value)
                ?? HealthRules.FindTimerProblem(replica.TimerFailure));
        }

        if (kind == HealthCheckKind.Handlers)
        {
            return FindSchemaConflict() ?? FindInReplicas(static replica => replica.HandlerProblem);
        }

        if (kind == HealthCheckKind.Quota)
        {
            // The replicas publish their usage, so a node that is too busy to respond cannot hide it.
            return await FindAdditionalProblemAsync(kind, timeout, cancellationToken);
        }

        try
        {
            var server = (await system.ActorSelection($"/user/{ServerPath.NameOf(group)}")
                .Ask<ActorIdentity>(new Identify(null), timeout, cancellationToken)).Subject;
            var reason = server is null
                ? "the node was shut down and will not restart in this process"
                : FindProblem(kind, await server.Ask<object>(new GetStatus(), timeout, cancellationToken));
            return reason ?? await FindAdditionalProblemAsync(kind, timeout, cancellationToken);
        }
        catch (AskTimeoutException)
        {
            // The node may just be busy, which a restart would not fix, so a timeout fails every check but liveness.
            return kind != HealthCheckKind.Live ? $"the node did not respond within {timeout.TotalSeconds:0} s" : null;
        }
    }

    /// <summary>Returns the reason why the node with this status is not ready, or null.</summary>
    public string? FindReadinessProblem(RaftStatus status) => AdditionalHealthChecks.Of(system).IsStopping
        ? "the server is stopping"
        : FindMissedRemoval(status) ?? HealthRules.FindReadinessProblem(status) ?? FindSchemaConflict() ?? FindDueCheck();

    /// <summary>
    /// Returns whether the server is a member: its own configuration lists it, and no other server has reported that it was
    /// removed.
    /// </summary>
    public bool IsMember(RaftStatus status) =>
        status.Configuration.Contains(status.ServerId) && FindMissedRemoval(status) is null;

    /// <summary>
    /// Runs the registered check for problems that the group's own node cannot see, such as an unhealthy partition replica.
    /// Returns a description of the problem, or null.
    /// </summary>
    public async Task<string?> FindAdditionalProblemAsync(
        HealthCheckKind kind, TimeSpan timeout, CancellationToken cancellationToken) =>
        AdditionalHealthChecks.Of(system).All.TryGetValue((group, kind), out var check)
            ? await check(timeout, cancellationToken)
            : null;

    /// <summary>
    /// Returns the free and total bytes of the server's data disk, or null if all its data is in an external database.
    /// </summary>
    public (long Free, long Total)? GetDiskSpace()
    {
        // With PostgreSQL, only a state on disk is local, and only such a state has a reserve.
        if (_storage.Value.Provider == StorageProvider.Postgres && ReserveBytes == 0)
        {
            return null;
        }

        var disk = new DriveInfo(Path.GetFullPath(_storage.Value.Directory));
        return (disk.AvailableFreeSpace, disk.TotalSize);
    }

    /// <summary>Describes the rows of a typed state machine if they have nearly reached their quota; otherwise null.</summary>
    public string? FindFullTables() => Extension?.MetricsOf(group)
        .Select(static replica => replica.Quota)
        .Where(static level => level is { IsOfRows: true, Utilization: >= 0.9 })
        .Select(static level => $"the tables use {100 * level!.Utilization:0}% of raft.transactions.quota")
        .FirstOrDefault();

    /// <summary>Such a server is not ready, so that a rolling deploy stops at the first one.</summary>
    private string? FindSchemaConflict() => FindInReplicas(static replica => replica.SchemaConflict ?? replica.UnreadableEffect);

    /// <summary>A partition's replica does not count, because it may start at any time, and on a server that is in use.</summary>
    private string? FindDueCheck() => FindInReplicas(replica => replica.IsEffectCheckDue && replica.Group == group
        ? "the node is still checking that it can read the pending timers and messages"
        : null);

    private string? FindInReplicas(Func<ServerMetrics, string?> problemOf) =>
        Extension?.MetricsOf(group).Select(problemOf).OfType<string>().FirstOrDefault();

    private string? FindProblem(HealthCheckKind kind, object response) => (kind, response) switch
    {
        (HealthCheckKind.Live, _) => HealthRules.FindLivenessProblem(response),
        (HealthCheckKind.Ready, RaftStatus status) => FindReadinessProblem(status),
        (HealthCheckKind.Replication, RaftStatus status) => HealthRules.FindReplicationProblem(status),
        (HealthCheckKind.Snapshots, RaftStatus status) => HealthRules.FindSnapshotProblem(
            status,
            MeasuredServers.AgeOfSnapshot(group, status.ServerId),
            _settings.Value.Snapshots.ThresholdEntries,
            limits.SnapshotAge),
        (HealthCheckKind.Integrity, RaftStatus status) => status.Integrity.Problem,
        (_, RaftFailure failure) => failure.Message,
        (HealthCheckKind.Ready, _) => $"the node responded with {response.GetType().Name} instead of a status",

        // If the server returns no status, only the readiness check fails.
        _ => null,
    };

    private string? FindMissedRemoval(RaftStatus status) =>
        status.LeaderId.IsNone ? Extension?.Process.ReportOf(group)?.MissedRemoval : null;

    private string? FindDiskProblem()
    {
        // Twice the reserve, so that a large reserve or snapshot cannot cause refusals without a warning.
        var reserve = ReserveBytes;
        return GetDiskSpace() is { } disk && disk.Free < Math.Max(limits.FreeBytes, 2 * reserve)
            ? $"the disk of {Path.GetFullPath(_storage.Value.Directory)} has only {disk.Free >> 20} MiB left"
                + (reserve == 0 ? null
                    : disk.Free < reserve ? $", less than its reserve of {reserve >> 20} MiB; delete data or enlarge the disk"
                    : $"; new writes are refused below {reserve >> 20} MiB")
            : null;
    }
}
