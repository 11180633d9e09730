using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Akka.Event;
using Raft.Actors.Health;
using Raft.Actors.Telemetry;

namespace Raft.Backups;

/// <summary>
/// Writes backups to a directory at an interval, while this server leads the first group (docs/operations/backup.md). The files
/// are the only record of earlier backups, so the schedule survives restarts and, with a shared directory, changes of leader.
/// </summary>
/// <param name="system">The servers' actor system.</param>
/// <param name="servers">This process's servers of the groups that are backed up.</param>
/// <param name="client">Writes the backups.</param>
/// <param name="settings">The settings.</param>
internal sealed class BackupSchedule(
    ActorSystem system, IReadOnlyList<IActorRef> servers, BackupClient client, BackupSettings settings)
{
    private const string TimeFormat = "yyyyMMdd'T'HHmmss'Z'";
    private static readonly TimeSpan MaxPollInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan MaxClockSkew = TimeSpan.FromMinutes(1);

    private readonly string _directory = Path.GetFullPath(settings.Directory);
    private readonly ILoggingAdapter _log = Logging.GetLogger(system, typeof(BackupSchedule));
    private readonly List<GroupIdentity> _identities = [];
    private readonly long _startedAt = Stopwatch.GetTimestamp();
    private volatile Observation _observed = new(IsLeader: false, Newest: null, Failure: null);

    private TimeSpan PollInterval => settings.Interval / 4 < MaxPollInterval ? settings.Interval / 4 : MaxPollInterval;

    private TimeSpan? Age => DateTimeOffset.UtcNow - _observed.Newest;

    /// <summary>Publishes a schedule's gauges until the result is disposed.</summary>
    public static Meter CreateMeter(Func<TimeSpan?> age, TimeSpan interval)
    {
        var meter = new Meter(RaftTelemetry.MeterName);
        meter.CreateObservableGauge(
            "raft.backup.age",
            () => age() is { } known ? [new Measurement<double>(known.TotalSeconds)] : Array.Empty<Measurement<double>>(),
            "s",
            "Time since the newest complete backup in this server's raft.backup.directory began; absent if there is none.");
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

    // Only the leader judges, because the other servers' directories may be their own, and then have no recent backup.
    private string? FindProblem() => _observed switch
    {
        { IsLeader: false } => null,
        { Failure: { } failure } => $"the last backup to {_directory} failed: {failure}",
        { Newest: null } => $"{_directory} has no backup of this cluster yet; if it has others, the first waits an interval",
        { Newest: { } newest } when Age > 2 * settings.Interval => $"the newest backup in {_directory} is from {newest:u}",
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
                if (failure.Message != _observed.Failure)
                {
                    _log.Error("Failed to write a scheduled backup to {Directory}: {Reason}", _directory, failure.Message);
                }

                (_observed, failedAt) = (_observed with { Failure = failure.Message }, DateTimeOffset.UtcNow);
            }

            await Task.Delay(PollInterval, stopping).ConfigureAwait(false);
        }
    }

    private async Task PollAsync(DateTimeOffset failedAt, CancellationToken stopping)
    {
        var status = await GetStatusAsync(servers[0], stopping).ConfigureAwait(false);
        _observed = _observed with { IsLeader = status is null ? _observed.IsLeader : status.Role == RaftRole.Leader };
        if (status is null || await GetSuffixAsync(stopping).ConfigureAwait(false) is not { } suffix)
        {
            return;
        }

        Directory.CreateDirectory(_directory);
        var now = DateTimeOffset.UtcNow;
        var files = List(suffix, now + MaxClockSkew).ToList();
        _observed = _observed with { Newest = files.Max(static file => (DateTimeOffset?)file.Time) };

        // A cluster that replaces a lost one is empty at first. Its backup must not become the newest before the restore.
        var mayAwaitRestore = files.Count == 0 && Stopwatch.GetElapsedTime(_startedAt) < settings.Interval
            && Directory.EnumerateFiles(_directory, $"*{ArchiveFormat.Extension}").Any();
        if (!_observed.IsLeader || mayAwaitRestore)
        {
            return;
        }

        if (Age < settings.Interval)
        {
            DeleteOld(files);
            _observed = _observed with { Failure = null };
        }
        else if ((now - failedAt).Duration() >= (settings.Interval < MaxRetryDelay ? settings.Interval : MaxRetryDelay))
        {
            await WriteAsync(now, suffix, stopping).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Returns the end of this cluster's file names, or null while a group has not been bootstrapped. It depends on every group's
    /// identity, so the backups of a group that was lost are never deleted in favour of its empty successor's.
    /// </summary>
    private async Task<string?> GetSuffixAsync(CancellationToken stopping)
    {
        while (_identities.Count < servers.Count)
        {
            if (await GetStatusAsync(servers[_identities.Count], stopping).ConfigureAwait(false)
                is not { Identity.IsNone: false } status)
            {
                return null;
            }

            _identities.Add(status.Identity);
        }

        var hash = SHA256.HashData(
            Encoding.ASCII.GetBytes(string.Concat(_identities.OrderBy(static identity => identity.Value))));
        return $"-{Convert.ToHexStringLower(hash, 0, 8)}{ArchiveFormat.Extension}";
    }

    private async Task WriteAsync(DateTimeOffset now, string suffix, CancellationToken stopping)
    {
        // Any partial file was left by a crash, or belongs to a former leader that is giving up.
        Array.ForEach(Directory.GetFiles(_directory, ArchiveWriter.PartialPathOf($"*{suffix}", "*")), File.Delete);
        var path = Path.Combine(_directory, now.ToString(TimeFormat, CultureInfo.InvariantCulture) + suffix);
        using var leading = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        var writing = client.WriteAsync(path, new BackupOptions { Groups = settings.Groups }, leading.Token);
        while (await Task.WhenAny(writing, Task.Delay(PollInterval, CancellationToken.None)).ConfigureAwait(false) != writing)
        {
            if (await GetStatusAsync(servers[0], CancellationToken.None).ConfigureAwait(false) is { Role: not RaftRole.Leader })
            {
                _log.Info("Cancelled the scheduled backup {Path}, because this server no longer leads", path);
                await leading.CancelAsync().ConfigureAwait(false);
                await ((Task)writing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                return;
            }
        }

        var manifest = await writing.ConfigureAwait(false);
        _observed = _observed with { Newest = now, Failure = null };
        _log.Info("Wrote the backup {Path} with {Bytes} bytes", path, manifest.Groups.Sum(static group => group.Bytes));
        DeleteOld(List(suffix, now));
    }

    private void DeleteOld(IEnumerable<(string Path, DateTimeOffset Time)> files)
    {
        foreach (var (path, _) in files.OrderByDescending(static file => file.Time).Skip(settings.Keep))
        {
            File.Delete(path);
        }
    }

    /// <summary>
    /// Lists this cluster's backups up to a time. Later ones come from a clock that was wrong, and must not count.
    /// </summary>
    private IEnumerable<(string Path, DateTimeOffset Time)> List(string suffix, DateTimeOffset until)
    {
        foreach (var path in Directory.GetFiles(_directory, $"*{suffix}"))
        {
            if (DateTimeOffset.TryParseExact(
                    Path.GetFileName(path)[..^suffix.Length], TimeFormat, CultureInfo.InvariantCulture,
                    DateTimeStyles.AssumeUniversal, out var time)
                && time <= until)
            {
                yield return (path, time);
            }
        }
    }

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

    private sealed record Observation(bool IsLeader, DateTimeOffset? Newest, string? Failure);
}
