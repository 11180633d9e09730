using Raft.Actors.Common.Telemetry;
using Raft.Actors.Transport.Peers;
using Raft.Actors.Transport.Tls;

namespace Raft.Hosting.Health;

/// <summary>Runs health checks on this process's server of a group.</summary>
/// <param name="system">The server's actor system.</param>
/// <param name="group">The group's name.</param>
internal sealed class ServerHealth(ActorSystem system, string group)
{
    private readonly Lazy<RaftSettings> _settings = new(() => RaftSettings.Create(system.Settings.Config, group));

    private readonly Lazy<RaftStorageSettings> _storage =
        new(() => GroupSections.Read(system.Settings.Config, group, RaftStorageSettings.Read));

    public string Group => group;

    /// <inheritdoc cref="ProcessHealth.Advice"/>
    public IReadOnlyDictionary<HealthCheckKind, string> Advice => Process.Advice;

    /// <inheritdoc cref="LocalCertificate.Problem"/>
    public string? CertificateProblem => OwnCertificateCheck.Find(system)?.Certificate?.Problem;

    private RaftExtension? Extension => system.HasExtension<RaftExtension>() ? RaftExtension.Get(system) : null;

    private ProcessHealth Process => ProcessHealth.Of(system);

    private GroupPast Past => Process.Pasts.GetOrAdd(group, _ => GroupPast.Of(system, group));

    private ServerMetrics? Metrics => Extension?.MetricsOf(group);

    private long ReserveBytes => Metrics?.Disk?.ReserveBytes ?? 0;

    /// <summary>Describes why this process may have the last copy of its encryption key; null if the key file has it.</summary>
    public async Task<string?> FindKeyProblemAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        Process.KeyFile is { } key ? await key.FindProblemAsync(timeout, cancellationToken) : null;

    /// <summary>Runs a health check. Returns a description of the problem, or null if the server is healthy.</summary>
    public async Task<string?> FindProblemAsync(HealthCheckKind kind, TimeSpan timeout, CancellationToken cancellationToken)
    {
        return kind switch
        {
            HealthCheckKind.Live => await CheckLivenessAsync(),
            HealthCheckKind.Ready => (await CheckReadinessAsync(timeout, cancellationToken)).Problem,
            HealthCheckKind.Disk => FindDiskProblem() ?? await FindNextStartProblemAsync(timeout, cancellationToken),
            HealthCheckKind.Replication => await CheckStatusAsync(HealthRules.FindReplicationProblem),
            HealthCheckKind.Snapshots => await CheckStatusAsync(FindSnapshotProblem),
            HealthCheckKind.Integrity => await CheckStatusAsync(static status => status.Integrity.Problem),
            HealthCheckKind.Quota => QuotaHealth.FindProblem(group, Metrics?.Quota),
            HealthCheckKind.Outbox => FindEffectProblem(),
            HealthCheckKind.Handlers => Metrics?.ReleaseConflict ?? Metrics?.HandlerProblem,
            HealthCheckKind.Archive => Metrics?.DescribeArchive?.Invoke().Problem,
            HealthCheckKind.Members => await FindMemberProblemAsync(timeout, cancellationToken),
            _ => throw new ArgumentOutOfRangeException(nameof(kind), kind, "There is no such health check."),
        };

        // A node that does not respond may just be busy, which a restart would not fix.
        async Task<string?> CheckLivenessAsync() => await AskStatusAsync(timeout, cancellationToken) is { } response
            ? HealthRules.FindLivenessProblem(response)
            : null;

        async Task<string?> CheckStatusAsync(Func<RaftStatus, string?> rule) =>
            Evaluate(await AskStatusAsync(timeout, cancellationToken), rule, timeout);
    }

    /// <summary>
    /// Runs the readiness check, and returns whether it passes only because of <c>raft.ready-before-bootstrap</c>. Both
    /// results come from one status: a node that finishes its recovery between two would look as if its group served.
    /// </summary>
    public async Task<(string? Problem, bool IsExcused)> CheckReadinessAsync(
        TimeSpan timeout, CancellationToken cancellationToken)
    {
        var response = await AskStatusAsync(timeout, cancellationToken);
        var problem = Evaluate(response, FindReadinessProblem, timeout);
        return (problem, problem is null && response is RaftStatus status && IsNew(status));
    }

    /// <summary>Returns the reason why the node with this status is not ready, or null.</summary>
    public string? FindReadinessProblem(RaftStatus status)
    {
        if (Process.IsStopping)
        {
            return "the server is stopping";
        }

        if (Process.WithoutApplication is { } reason)
        {
            return HealthRules.FindReadinessProblem(status) is { } problem ? $"{reason}. Also, {problem}" : reason;
        }

        if (IsExcusedUntilBootstrap(status))
        {
            return null;
        }

        return FindMissedRemoval(status) ?? RemoteQuarantines.Of(system).Explain(HealthRules.FindReadinessProblem(status));
    }

    /// <summary>Returns whether the server is ready only because <c>raft.ready-before-bootstrap</c> says so.</summary>
    public async Task<bool> IsExcusedUntilBootstrapAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        Process.IsReadyBeforeBootstrap && (await CheckReadinessAsync(timeout, cancellationToken)).IsExcused;

    /// <summary>Returns whether the group has not had a leader yet, or waits for an operator.</summary>
    public async Task<bool> IsNewAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        await AskStatusAsync(timeout, cancellationToken) is RaftStatus status && IsNew(status);

    /// <summary>Returns whether the group waits for an operator, with no excuse in sight.</summary>
    public async Task<bool> IsWaitingAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        await AskStatusAsync(timeout, cancellationToken) is RaftStatus { Configuration.IsWaiting: true } status
        && !(Process.IsReadyBeforeBootstrap && Past.MayBeNew(status) != false);

    /// <summary>
    /// Returns whether the server is a member: its own configuration lists it, and no other server has reported that it was
    /// removed.
    /// </summary>
    public bool IsMember(RaftStatus status) =>
        status.Configuration.Contains(status.ServerId) && FindMissedRemoval(status) is null;

    /// <summary>
    /// Returns the free and total bytes of the server's data disk, or null if all its data is in an external database.
    /// </summary>
    public (long Free, long Total)? GetDiskSpace()
    {
        // With PostgreSQL or another journal plugin, only a state on disk is local, and only such a state has a reserve.
        var isJournalLocal = _storage.Value.Provider != StorageProvider.Postgres;
        if ((!isJournalLocal && ReserveBytes == 0) || !Directory.Exists(_storage.Value.Directory))
        {
            return null;
        }

        var disk = new DriveInfo(Path.GetFullPath(_storage.Value.Directory));
        return (disk.AvailableFreeSpace, disk.TotalSize);
    }

    private static string? Evaluate(object? response, Func<RaftStatus, string?> rule, TimeSpan timeout) => response switch
    {
        RaftStatus status => rule(status),
        RaftFailure failure => failure.Message,
        null => $"the node did not respond within {timeout.TotalSeconds:0} s",
        var other => $"the node responded with {other.GetType().Name} instead of a status",
    };

    private static bool IsNew(RaftStatus status) => HealthRules.IsBeforeFirstLeader(status) || status.Configuration.IsWaiting;

    private bool IsExcusedUntilBootstrap(RaftStatus status) =>
        Process.IsReadyBeforeBootstrap && IsNew(status) && Past.MayBeNew(status) == true;

    /// <summary>Returns the node's response to a status request, or null after the timeout.</summary>
    private async Task<object?> AskStatusAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            var identity = await system.ActorSelection($"/user/{ServerPath.NameOf(group)}")
                .Ask<ActorIdentity>(new Identify(null), timeout, cancellationToken);
            return identity.Subject is { } server
                ? await server.Ask<object>(new GetStatus(), timeout, cancellationToken)
                : new Unavailable("the node was shut down and will not restart in this process") { OnlyRestartHelps = true };
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }

    private async Task<string?> FindMemberProblemAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        var cluster = await ClusterHealth.SurveyAsync(system, group, timeout, cancellationToken);
        return cluster.State == ClusterHealth.Healthy ? null : cluster.Verdict;
    }

    private string? FindEffectProblem() => Metrics is { } metrics
        ? HealthRules.FindEffectProblem(metrics.Effects, metrics.OutboxAge, _settings.Value)
            ?? HealthRules.FindTimerProblem(metrics.TimerFailure)
        : null;

    private string? FindSnapshotProblem(RaftStatus status) => status.SnapshotProblem ?? HealthRules.FindSnapshotProblem(
        status,
        MeasuredServers.AgeOfSnapshot(group, status.ServerId),
        _settings.Value.Snapshots.ThresholdEntries,
        Process.Limits.SnapshotAge);

    private string? FindMissedRemoval(RaftStatus status) =>
        status.LeaderId.IsNone ? Extension?.Process.ReportOf(group)?.MissedRemoval : null;

    private async Task<string?> FindNextStartProblemAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        await FindKeyProblemAsync(timeout, cancellationToken)
        ?? (Process.TokenFiles is { } tokens ? await tokens.FindProblemAsync(timeout, cancellationToken) : null);

    private string? FindDiskProblem()
    {
        // Twice the reserve, so that a large reserve or snapshot cannot cause refusals without a warning.
        var reserve = ReserveBytes;
        return GetDiskSpace() is { } disk && disk.Free < Math.Max(Process.Limits.FreeBytes, 2 * reserve)
            ? $"the disk of {Path.GetFullPath(_storage.Value.Directory)} has only {disk.Free >> 20} MiB left"
                + (reserve == 0 ? null
                    : disk.Free < reserve ? $", less than its reserve of {reserve >> 20} MiB; delete data or enlarge the disk"
                    : $"; new writes are refused below {reserve >> 20} MiB")
            : null;
    }
}
