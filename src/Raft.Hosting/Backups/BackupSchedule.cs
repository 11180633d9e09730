using System.Diagnostics.Metrics;
using Akka.Event;
using Raft.Actors.Servers.Health;
using Raft.Backups.Stores;

namespace Raft.Backups;

/// <summary>
/// Writes backups to a store at an interval, while this server leads the first group (docs/operations/backup.md). The objects
/// are the only record of earlier backups, so the schedule survives restarts and, with a shared store, changes of leader.
/// </summary>
/// <param name="system">The servers' actor system.</param>
/// <param name="server">This process's server of the first group that is backed up.</param>
/// <param name="client">Writes the backups.</param>
/// <param name="store">The store, which encodes what it writes.</param>
/// <param name="settings">The settings.</param>
internal sealed class BackupSchedule(
    ActorSystem system, IActorRef server, BackupClient client, IObjectStore store, BackupSettings settings)
{
    private static readonly TimeSpan MaxPollInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan MaxListDelay = TimeSpan.FromMinutes(5);

    private readonly ILoggingAdapter _log = Logging.GetLogger(system, typeof(BackupSchedule));
    private BackupDirectory? _files;
    private volatile Observation _observed = new(IsLeader: false, Newest: null, Failure: null);

    // A bucket charges for each listing, so the delay between two doubles, until the role changes or a backup is written.
    private TimeSpan _listDelay;
    private DateTimeOffset _listedAt;

    /// <summary>Returns whether the groups have waited for an operator themselves, as those with a log archive do.</summary>
    public Func<IReadOnlyList<string>, CancellationToken, Task<bool>> HaveWaitedAsync { get; init; } =
        static (_, _) => Task.FromResult(false);

    private TimeSpan PollInterval => Min(settings.Interval / 4, MaxPollInterval);

    private TimeSpan? Age => DateTimeOffset.UtcNow - _observed.Newest;

    /// <summary>Publishes a schedule's gauges until the result is disposed.</summary>
    public static Meter CreateMeter(Func<TimeSpan?> age, TimeSpan interval)
    {
        var meter = new Meter(RaftTelemetry.MeterName);
        meter.CreateObservableGauge(
            "raft.backup.age",
            () => age() is { } known ? [new Measurement<double>(known.TotalSeconds)] : Array.Empty<Measurement<double>>(),
            "s",
            "Time since the newest complete backup in this server's raft.backup.url began; absent if there is none.");
        meter.CreateObservableGauge(
            "raft.backup.interval", () => interval.TotalSeconds, "s", "The value of raft.backup.interval.");
        return meter;
    }

    /// <summary>Runs the schedule, with its health checks and metrics, until the actor system shuts down.</summary>
    public void Start()
    {
        foreach (var group in settings.Groups)
        {
            AdditionalHealthChecks.Of(system).All[(group, HealthCheckKind.Backup)] = (_, _) => Task.FromResult(FindProblem());
        }

        var stopping = new CancellationTokenSource();
        var running = Task.Run(() => RunAsync(stopping.Token));
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseBeforeServiceUnbind, "stop-backups", async () =>
        {
            await stopping.CancelAsync().ConfigureAwait(false);
            await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return Akka.Done.Instance;
        });
        system.RegisterOnTermination(stopping.Cancel);
    }

    // Only the leader judges, because the other servers' folders may be their own, and then have no recent backup.
    private string? FindProblem() => _observed switch
    {
        { IsLeader: false } => null,
        { Failure: { } failure } => $"the last backup to {store.Location} failed: {failure}",
        { Newest: null } =>
            $"{store.Location} has no backup of this cluster yet; if it has another cluster's, the first one waits for "
                + "raft.backup.interval, in case you restore that",
        { Newest: { } newest } when Age > 2 * settings.Interval => $"the newest backup in {store.Location} is from {newest:u}",
        { Doubtful: { } group } => $"the newest backup of group '{group.Name}' is unconfirmed: {group.Unconfirmed}",
        _ => null,
    };

    private async Task RunAsync(CancellationToken stopping)
    {
        using var meter = CreateMeter(() => Age, settings.Interval);
        var failedAt = DateTimeOffset.MinValue;
        while (true)
        {
            try
            {
                await PollAsync(failedAt, stopping).ConfigureAwait(false);
            }
            catch (Exception failure) when (!stopping.IsCancellationRequested)
            {
                // Whatever failed, the schedule must go on, and the health check reports it.
                Report(failure.Message);
                failedAt = DateTimeOffset.UtcNow;
            }

            await Task.Delay(PollInterval, stopping).ConfigureAwait(false);
        }
    }

    private async Task PollAsync(DateTimeOffset failedAt, CancellationToken stopping)
    {
        var status = await GetStatusAsync(server, stopping).ConfigureAwait(false);
        if (status is not null && status.Role == RaftRole.Leader != _observed.IsLeader)
        {
            _observed = _observed with { IsLeader = !_observed.IsLeader };
            _listDelay = TimeSpan.Zero;
        }

        if (status is null || (_files ??= await TryIdentifyAsync(stopping).ConfigureAwait(false)) is not { } files)
        {
            return;
        }

        var now = DateTimeOffset.UtcNow;
        if (!IsListingDue(now))
        {
            return;
        }

        _listedAt = now;
        _listDelay = Min(2 * _listDelay + PollInterval, Min(settings.Interval / 4, MaxListDelay));
        await files.RefreshAsync(now, stopping).ConfigureAwait(false);
        _observed = _observed with { Newest = files.Newest };
        if (!_observed.IsLeader)
        {
            return;
        }

        // Prune first: on a full volume, only that makes room for the next backup.
        var pruneFailure = await TryPruneAsync(files, stopping).ConfigureAwait(false);
        if (Age < settings.Interval)
        {
            Report(pruneFailure);
            return;
        }

        var mayAwaitRestore = _observed.Newest is null
            && !await HaveWaitedAsync(settings.Groups, stopping).ConfigureAwait(false)
            && await files.MayAwaitRestoreAsync(settings.Interval, stopping).ConfigureAwait(false);
        if (!mayAwaitRestore && (now - failedAt).Duration() >= Min(settings.Interval, MaxRetryDelay))
        {
            await WriteAsync(files, stopping).ConfigureAwait(false);
        }
    }

    private bool IsListingDue(DateTimeOffset now)
    {
        var nextBackup = _observed.Newest + settings.Interval;
        return (now - _listedAt).Duration() >= _listDelay || (_listedAt < nextBackup && nextBackup <= now);
    }

    private void Report(string? failure)
    {
        if (failure is not null && failure != _observed.Failure)
        {
            _log.Error("Failed to write a scheduled backup to {Directory}: {Reason}", store.Location, failure);
        }

        _observed = _observed with { Failure = failure };
    }

    /// <summary>Returns why old backups could not be deleted, or null. That must not prevent new ones.</summary>
    private async Task<string?> TryPruneAsync(BackupDirectory files, CancellationToken stopping)
    {
        string? failure = null;
        try
        {
            await files.PruneAsync(settings.Keep, stopping).ConfigureAwait(false);
        }
        catch (IOException exception)
        {
            failure = $"an old backup cannot be deleted: {exception.Message}";
        }

        _observed = _observed with { Newest = files.Newest, Doubtful = files.Doubtful };
        return failure;
    }

    /// <summary>
    /// Returns this cluster's files, or null while a group is unknown or waits for its restore. It asks any server of each
    /// group, because this process's own may be stopped by a damaged journal.
    /// </summary>
    private async Task<BackupDirectory?> TryIdentifyAsync(CancellationToken stopping)
    {
        var identities = new Dictionary<string, string>();
        var recoveries = 0L;
        foreach (var group in client.Select(new BackupOptions { Groups = settings.Groups }))
        {
            try
            {
                var configuration = await group.GetConfigurationAsync(stopping).ConfigureAwait(false);
                if (configuration.IsAwaitingRestore)
                {
                    _observed = _observed with { Failure = null };
                    return null;
                }

                identities[group.Name] = configuration.Identity.ToString();
                recoveries += configuration.Recoveries.Term >> TermLimits.ElectionBits;
            }
            catch (RaftRequestException failure)
            {
                // This is normal while a cluster starts, so only the health check reports it, and the next poll tries again.
                _observed = _observed with { Failure = $"group '{group.Name}' is unavailable: {failure.Message}" };
                return null;
            }
        }

        _observed = _observed with { Failure = null };
        return new BackupDirectory(store, identities, _log, recoveries);
    }

    private async Task WriteAsync(BackupDirectory files, CancellationToken stopping)
    {
        var key = files.KeyAt(DateTimeOffset.UtcNow);
        var path = $"{key} in {store.Location}";
        using var leading = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        var options = new BackupOptions { Groups = settings.Groups };
        BackupManifest manifest = null!;
        var writing = store.PutAsync(
            key,
            async output =>
                manifest = await client.WriteAsync(new ArchiveWriter(output), options, leading.Token).ConfigureAwait(false),
            leading.Token);
        while (await Task.WhenAny(writing, Task.Delay(PollInterval, CancellationToken.None)).ConfigureAwait(false) != writing)
        {
            if (await GetStatusAsync(server, CancellationToken.None).ConfigureAwait(false) is { Role: not RaftRole.Leader })
            {
                _log.Info("Cancelled the scheduled backup {Path}, because this server no longer leads", path);
                await leading.CancelAsync().ConfigureAwait(false);
                await writing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                return;
            }
        }

        await writing.ConfigureAwait(false);
        _log.Info("Wrote the backup {Path} with {Bytes} bytes", path, manifest.Groups.Sum(static group => group.Part.Bytes));
        _listDelay = TimeSpan.Zero;
        await files.RefreshAsync(DateTimeOffset.UtcNow, stopping).ConfigureAwait(false);
        if (await files.FindProblemAsync(key, stopping).ConfigureAwait(false) is { } problem)
        {
            throw new IOException($"{key} could not be read back: {problem}");
        }

        Report(await TryPruneAsync(files, stopping).ConfigureAwait(false));
    }

    private static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;

    private static async Task<RaftStatus?> GetStatusAsync(IActorRef server, CancellationToken cancellationToken)
    {
        try
        {
            return await server.Ask<object>(new GetStatus(), MaxPollInterval, cancellationToken)
                .ConfigureAwait(false) as RaftStatus;
        }
        catch (AskTimeoutException)
        {
            // The readiness check reports a server that does not respond.
            return null;
        }
    }

    private sealed record Observation(bool IsLeader, DateTimeOffset? Newest, string? Failure, BackupGroup? Doubtful = null);
}
