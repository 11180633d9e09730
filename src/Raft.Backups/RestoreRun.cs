using Raft.Actors.Client;
using Raft.Actors.Storage.Restore;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Backups;

/// <summary>A restore in progress. Disposing it discards the uploads that were not completed.</summary>
internal sealed class RestoreRun(BackupManifest manifest, RestoreOptions options, TimeProvider time, CancellationToken token)
    : IAsyncDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RenewalInterval = TimeSpan.FromMilliseconds(StateReplacement.IdleTimeoutMilliseconds / 3);

    // A pause outlasts several renewals that are lost or late.
    private static readonly TimeSpan PauseRenewalInterval = ChangePhase.PauseTimeout / 5;

    // A newly bootstrapped group raises its version almost immediately.
    private static readonly TimeSpan VersionTimeout = TimeSpan.FromSeconds(5);

    private readonly List<GroupRestore> _uploads = [];
    private readonly double _totalBytes = Math.Max(1, manifest.Groups.Sum(static group => (double)group.Part.Bytes));
    private long _renewedAt = time.GetTimestamp();

    /// <summary>The backup's ID.</summary>
    public Guid Backup => manifest.Id;

    public RestoreOptions Options => options;

    public CancellationToken CancellationToken => token;

    public RestoreChecks Checks { get; } = new(options.RetryTimeout, token) { AcceptsChangedTypes = options.AcceptsChangedTypes };

    /// <inheritdoc cref="BackupProgress.Activity" />
    public string Activity { get; set; } = string.Empty;

    /// <summary>Returns a reader that reports progress, and keeps the uploads of earlier groups from expiring.</summary>
    public BackupReader Read(Stream backup) => new(backup) { OnRecord = OnRecordAsync };

    /// <summary>Reports a step that follows the uploads.</summary>
    public void Report(string activity) => options.Progress?.Report(new BackupProgress(activity, (long)_totalBytes, 1));

    /// <summary>Checks what the manifest alone can show, and returns the upload, which has not begun.</summary>
    /// <param name="source">The backup's group.</param>
    /// <param name="client">The client of the group whose state is replaced.</param>
    public async Task<GroupRestore> PlanUploadAsync(BackupGroup source, RaftClient client)
    {
        var part = source.Part;
        var target = await RequireVersionAsync(client, part.Version).ConfigureAwait(false);
        if (target.Level < part.Level)
        {
            // The previous release must stay able to run that group, and may not read this state.
            throw new BackupException(
                $"the backup is from a group at level {part.Level}, but '{client.Settings.Group}' is at level {target.Level}. "
                + "Upgrade RaftAkka on all of its servers, and run 'raftctl upgrade finish'");
        }

        var upload = new GroupRestore(client, part.Digest, Checks, options.RetryTimeout, token)
        {
            LogTime = part.LogTime,
            IsDryRun = options.IsDryRun,
        };
        _uploads.Add(upload);
        await upload.CheckAsync(source.StateMachine).ConfigureAwait(false);
        return upload;
    }

    /// <summary>Uploads the part that follows the reader's position, to show that it works and fits. No state changes.</summary>
    public async Task PrepareAsync(GroupRestore upload, BackupPart part, BackupReader backup)
    {
        await foreach (var block in backup.BlocksOfAsync(part, token).ConfigureAwait(false))
        {
            await upload.WriteAsync(block).ConfigureAwait(false);
        }

        // Trying a state on disk can take longer than an upload may be idle.
        await RenewDuringAsync(upload.PrepareAsync()).ConfigureAwait(false);
    }

    /// <summary>
    /// Keeps the uploads and the pauses of writes from expiring while a long step runs. Replacing a state can take minutes, in
    /// which an erasure must not take the other uploads for idle.
    /// </summary>
    /// <param name="step">The step.</param>
    /// <param name="completing">The upload that the step completes, and which therefore may be gone; otherwise null.</param>
    public async Task RenewDuringAsync(Task step, GroupRestore? completing = null)
    {
        while (await Task.WhenAny(step, Task.Delay(PauseRenewalInterval, time, token)).ConfigureAwait(false) != step)
        {
            token.ThrowIfCancellationRequested();
            await Task.WhenAll(_uploads.Where(static upload => upload.IsPausing).Select(TryExtendPauseAsync))
                .ConfigureAwait(false);
            if (time.GetElapsedTime(_renewedAt) >= RenewalInterval)
            {
                await RenewAllAsync(completing).ConfigureAwait(false);
            }
        }

        await step.ConfigureAwait(false);
    }

    private static async Task<bool> TryExtendPauseAsync(GroupRestore upload)
    {
        try
        {
            await upload.AskLeaderAsync(PauseRenewalInterval).ConfigureAwait(false);
            return true;
        }
        catch (RaftRequestException)
        {
            // If the pause ends and a write follows, the leader refuses the last step, and the state is saved again.
            return false;
        }
    }

    private Task<T> RequestAsync<T>(RaftClient client, IRaftRequest request) =>
        client.RequestAsync<T>(request, Options.RetryTimeout, CancellationToken);

    public async ValueTask DisposeAsync()
    {
        var cancelled = await Task.WhenAll(_uploads.Select(static upload => upload.TryCancelAsync())).ConfigureAwait(false);
        if (cancelled.Contains(false))
        {
            options.Progress?.Report(new BackupProgress("failed to discard an upload, which will expire instead", 0, 1));
        }
    }

    /// <summary>Requires that all members of a group support a state machine version. The others would halt.</summary>
    private async Task<ConfigurationInfo> RequireVersionAsync(RaftClient client, int version)
    {
        await RequestAsync<LeaderVerified>(client, new VerifyLeader()).ConfigureAwait(false);
        var startedAt = time.GetTimestamp();
        while (true)
        {
            var target = await RequestAsync<ConfigurationInfo>(client, new GetConfiguration()).ConfigureAwait(false);
            var current = target.Configuration.StateMachineVersion;
            if (current >= version)
            {
                return target;
            }

            if (time.GetElapsedTime(startedAt) >= VersionTimeout)
            {
                throw new BackupException(
                    $"the restore needs state machine version {version}, but '{client.Settings.Group}' is at version {current}. "
                    + "Start all of its servers, with software that supports it, and check their readiness");
            }

            await Task.Delay(PollInterval, time, CancellationToken).ConfigureAwait(false);
        }
    }

    private async ValueTask OnRecordAsync(BackupReader backup)
    {
        if (backup.Kind == RecordKind.Header && BackupFormat.Read<Guid>(backup.Payload) != Backup)
        {
            throw new InvalidDataException($"the file is not that of backup {Backup}");
        }

        options.Progress?.Report(new BackupProgress(Activity, backup.Bytes, Math.Min(1, backup.Bytes / _totalBytes)));
        if (time.GetElapsedTime(_renewedAt) >= RenewalInterval)
        {
            await RenewAllAsync().ConfigureAwait(false);
        }
    }

    private async Task RenewAllAsync(GroupRestore? except = null)
    {
        await Task.WhenAll(_uploads.Where(upload => upload != except).Select(static upload => upload.RenewAsync()))
            .ConfigureAwait(false);
        _renewedAt = time.GetTimestamp();
    }
}
