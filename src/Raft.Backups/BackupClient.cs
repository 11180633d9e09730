using Raft.Actors.Common.Dispatch;
using Raft.Actors.Storage.Snapshots;
using Raft.Backups.Stores;

namespace Raft.Backups;

/// <summary>
/// Backs up and restores everything that a cluster holds, while it runs: groups, dictionaries, locks and entities
/// (docs/operations/backup.md). Inject it, or use <c>RaftRuntime.Backups</c>, in a server or a client. Thread-safe.
/// Backups are compressed, and encrypted if <c>raft.backup.encryption-key</c> is set.
/// </summary>
/// <example><code>await backups.WriteAsync("/backups/monday.raftbackup");</code></example>
public sealed class BackupClient
{
    private readonly ImmutableArray<GroupBackup> _groups;

    // Null for a client that writes backups as POST /backup sends them: neither compressed nor encrypted.
    private readonly ObjectCodec? _codec;

    internal BackupClient(IEnumerable<GroupBackup> groups, ObjectCodec? codec = null)
    {
        _groups = [.. groups];
        _codec = codec;
    }

    internal ImmutableArray<GroupBackup> Groups => _groups;

    /// <summary>Whether the process has no server, so that its settings do not show whether the cluster has a key.</summary>
    internal bool IsClientOnly { get; init; }

    private ObjectCodec Codec => _codec ?? ObjectCodec.Unencrypted;

    private ClientEnvironment Environment =>
        _groups is [var first, ..] ? first.Client.Environment : throw new BackupException("the cluster has no groups");

    /// <summary>Reads a whole backup and verifies its checksums. It needs no cluster.</summary>
    /// <param name="backup">The stream, positioned at the start of the backup.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    /// <returns>The backup's contents.</returns>
    /// <exception cref="InvalidDataException">The backup is truncated, damaged, encrypted or of an unknown format.</exception>
    public static Task<BackupManifest> VerifyAsync(Stream backup, CancellationToken cancellationToken = default) =>
        VerifyWithAsync(ObjectCodec.Unencrypted, backup, cancellationToken);

    /// <summary>Reads a whole encrypted backup, and verifies that it was written with a key. It needs no cluster.</summary>
    /// <param name="backup">The stream, positioned at the start of the backup.</param>
    /// <param name="encryptionKey">One or more keys, written as in <c>raft.backup.encryption-key</c>.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    /// <returns>The backup's contents.</returns>
    /// <exception cref="RaftConfigurationException">A key is malformed.</exception>
    /// <exception cref="InvalidDataException">The backup is truncated, damaged, or not encrypted with such a key.</exception>
    public static Task<BackupManifest> VerifyEncryptedAsync(
        Stream backup, string encryptionKey, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(encryptionKey);
        return VerifyWithAsync(new(EncryptionKeys.Parse(nameof(encryptionKey), encryptionKey)), backup, cancellationToken);
    }

    /// <summary>Writes a backup to a new file, which gets its name only when it is complete and durable.</summary>
    /// <param name="path">The file's path. Its directory must exist, and the file must not.</param>
    /// <param name="options">The options; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the backup, leaving no file behind.</param>
    /// <returns>The backup's contents.</returns>
    /// <exception cref="BackupException">
    /// A group is unknown or stays unavailable, or the cluster has an encryption key and this client has none.
    /// </exception>
    /// <exception cref="IOException">The file exists, or cannot be written.</exception>
    public async Task<BackupManifest> WriteAsync(
        string path, BackupOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        await RequireClustersProtectionAsync(options ?? new(), cancellationToken).ConfigureAwait(false);
        return await BackupWriter.WriteFileAsync(path, Codec, backup => WriteAsync(backup, options ?? new(), cancellationToken))
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Writes a backup to a stream, such as an object store's. It contains every write that was acknowledged before the call.
    /// Each group is copied as of its own point in time during the call.
    /// </summary>
    /// <param name="backup">The stream, which need not be seekable. It must accept data at least once a minute.</param>
    /// <param name="options">The options; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the backup.</param>
    /// <returns>The backup's contents. The stream has been flushed, and stays open.</returns>
    /// <exception cref="BackupException">
    /// A group is unknown or stays unavailable, or the cluster has an encryption key and this client has none. Discard what was
    /// written; it cannot be restored.
    /// </exception>
    public async Task<BackupManifest> WriteAsync(
        Stream backup, BackupOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(backup);
        await RequireClustersProtectionAsync(options ?? new(), cancellationToken).ConfigureAwait(false);
        BackupManifest manifest = null!;
        await (_codec?.EncodeAsync(backup, WriteToAsync, cancellationToken) ?? WriteToAsync(backup)).ConfigureAwait(false);
        return manifest;

        async Task WriteToAsync(Stream output) =>
            manifest = await WriteAsync(new BackupWriter(output), options ?? new(), cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Verifies a backup, then replaces the state of the groups of the same names with it. No group changes until the servers
    /// have shown that they can read and hold the states of all, and the current states are saved in this process's data
    /// directory (<see cref="BackupGroup.Replaced"/>). From then until its replacement, a group refuses writes as not done.
    /// Repeat the call after an interruption.
    /// </summary>
    /// <param name="backup">A seekable stream, positioned at the start of the backup. It is read more than once.</param>
    /// <param name="options">The options; null for the defaults.</param>
    /// <param name="cancellationToken">Interrupts the restore.</param>
    /// <returns>The groups that were restored, or that a dry run would restore.</returns>
    /// <exception cref="ArgumentException">The stream is not seekable.</exception>
    /// <exception cref="InvalidDataException">
    /// The backup is truncated or damaged, or does not match <c>raft.backup.encryption-key</c>. Nothing has changed.
    /// </exception>
    /// <exception cref="BackupException">
    /// The cluster does not fit the backup, or failed. <see cref="BackupException.Outcome"/> tells whether anything has changed.
    /// </exception>
    public async Task<BackupManifest> RestoreAsync(
        Stream backup, RestoreOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(backup);
        if (!backup.CanSeek)
        {
            throw new ArgumentException(
                "The backup is verified first, so it must be seekable; copy it to a file.", nameof(backup));
        }

        options ??= new();
        var verified = await VerifiedBackup.VerifyAsync(Codec, backup, options.SourceGroups, cancellationToken)
            .ConfigureAwait(false);
        using var decoded = verified.Open();
        return await RestoreAsync(verified.Manifest, decoded, options, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Removes all data that was deleted or overwritten before this call from the files of every member: journals, snapshots,
    /// states on disk and quarantines. Backups are not changed. The groups keep serving.
    /// </summary>
    /// <param name="options">
    /// The groups, by default all, and <see cref="BackupOptions.RetryTimeout"/> as the time limit for each replica.
    /// </param>
    /// <param name="cancellationToken">Stops the erasure, which is safe to repeat.</param>
    /// <returns>The names of the groups.</returns>
    /// <exception cref="BackupException">A member is down, unhealthy, too slow, or keeps its journal in a database.</exception>
    public async Task<IReadOnlyList<string>> EraseDeletedAsync(
        BackupOptions? options = null, CancellationToken cancellationToken = default)
    {
        options ??= new();
        var groups = Select(options);
        await Task.WhenAll(groups.Select(new ErasureRun(options.RetryTimeout, cancellationToken).RunAsync)).ConfigureAwait(false);
        return [.. groups.Select(static group => group.Name)];
    }

    /// <summary>Discards the uploads of restores that are in progress, and returns the names of their groups.</summary>
    /// <exception cref="BackupException">A group is unknown, or has no leader.</exception>
    internal async Task<IReadOnlyList<string>> CancelRestoresAsync(BackupOptions options, CancellationToken cancellationToken)
    {
        var groups = Select(options);
        var requests = groups.Select(group => group.CancelRestoreAsync(cancellationToken)).ToList();
        try
        {
            var found = await Task.WhenAll(requests).ConfigureAwait(false);
            return [.. groups.Where((_, position) => found[position]).Select(static group => group.Name)];
        }
        catch (Exception failure) when (failure is BackupException or RaftRequestException
            && requests.Exists(static request => request.IsCompletedSuccessfully))
        {
            throw new BackupException(
                $"{failure.Message.TrimEnd('.')}. Other groups may have discarded their uploads", RaftOutcome.Unknown, failure);
        }
    }

    /// <summary>Verifies a backup as it is stored, encoded or not.</summary>
    internal static async Task<BackupManifest> VerifyWithAsync(
        ObjectCodec codec, Stream backup, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(backup);
        using var decoded = codec.DecodeBackup(backup);
        return await VerifyRecordsAsync(new BackupReader(decoded) { AcceptsFormat3 = true }, cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>Verifies the records of a backup.</summary>
    internal static async Task<BackupManifest> VerifyRecordsAsync(BackupReader reader, CancellationToken cancellationToken)
    {
        try
        {
            return await reader.VerifyAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (BackupException failed)
        {
            throw new InvalidDataException($"the backup is incomplete, because writing it failed: {failed.Message}", failed);
        }
    }

    /// <summary>Restores a backup. No group changes until the states of all groups are known to work and to fit.</summary>
    /// <param name="manifest">The backup's manifest.</param>
    /// <param name="stream">The decoded backup, at its start.</param>
    /// <param name="options">The options.</param>
    /// <param name="cancellationToken">Interrupts the restore.</param>
    internal async Task<BackupManifest> RestoreAsync(
        BackupManifest manifest, Stream stream, RestoreOptions options, CancellationToken cancellationToken)
    {
        var run = new RestoreRun(manifest, options, Environment.Time, cancellationToken);
        await using var disposal = run.ConfigureAwait(false);
        var plans = await PlanAsync(manifest, run).ConfigureAwait(false);
        var backup = run.Read(stream);
        await ForEachAsync("preparing", plan => run.PrepareAsync(plan.Upload, plan.Group.Part, backup)).ConfigureAwait(false);
        await RunStepAsync(plans[^1].Group, () => backup.ReadToManifestAsync(cancellationToken), plans).ConfigureAwait(false);
        if (options.IsDryRun)
        {
            await ForEachAsync("preparing", static plan => plan.Upload.RenewAsync()).ConfigureAwait(false);
        }
        else
        {
            await ForEachAsync("preparing", static plan => plan.SecureAsync()).ConfigureAwait(false);

            // A group may have changed while the later ones were saved, and that is best found before any is replaced.
            await ForEachAsync("preparing", plan => plan == plans[^1] ? Task.CompletedTask : plan.SecureAsync())
                .ConfigureAwait(false);
            await ForEachAsync("restoring", static plan => plan.CompleteAsync()).ConfigureAwait(false);

            // A group that has waited for its restore serves only after all groups are replaced.
            await ForEachAsync("restoring", static plan => plan.OpenAsync()).ConfigureAwait(false);
            plans.ForEach(static plan => plan.DeleteExpired());
        }

        var restored = plans.Select(static plan => plan.Group with { Replaced = plan.Replaced, ExpiredKeys = plan.ExpiredKeys });
        return manifest with { Groups = [.. restored] };

        async Task ForEachAsync(string activity, Func<GroupReplacement, Task> step)
        {
            foreach (var plan in plans)
            {
                run.Activity = $"{activity} {plan.Group.Name}";
                await RunStepAsync(plan.Group, () => step(plan), plans).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Returns the groups that a backup with these options includes.</summary>
    /// <exception cref="BackupException">The options name an unknown group.</exception>
    internal ImmutableArray<GroupBackup> Select(BackupOptions options) =>
        Select(_groups, static group => group.Name, options, "cluster");

    internal async Task<BackupManifest> WriteAsync(
        BackupWriter backup, BackupOptions options, CancellationToken cancellationToken)
    {
        var groups = Select(options);
        var manifest = new BackupManifest(Environment.NewGuid(), Environment.Time.GetUtcNow(), default, []);
        var run = new BackupRun(backup, options, groups.Length, Environment.Time, cancellationToken);
        await backup.WriteAsync(RecordKind.Header, BackupFormat.Write(manifest.Id), cancellationToken).ConfigureAwait(false);
        try
        {
            foreach (var group in groups)
            {
                manifest = manifest with { Groups = manifest.Groups.Add(await run.WriteAsync(group).ConfigureAwait(false)) };
            }
        }
        catch (BackupException failure)
        {
            await backup.WriteAsync(RecordKind.Failure, BackupFormat.Write(failure.Message), cancellationToken)
                .ConfigureAwait(false);
            throw;
        }

        manifest = manifest with { CompletedAt = Environment.Time.GetUtcNow() };
        await backup.WriteAsync(RecordKind.Manifest, BackupFormat.Write(manifest), cancellationToken).ConfigureAwait(false);
        return manifest;
    }

    private async Task RequireClustersProtectionAsync(BackupOptions options, CancellationToken cancellationToken)
    {
        if (!IsClientOnly || Codec.IsChosen)
        {
            return;
        }

        var group = Select(options)[0];
        RaftStatus status;
        try
        {
            status = await group.Client.RequestAsync<RaftStatus>(new GetStatus(), options.RetryTimeout, cancellationToken)
                .ConfigureAwait(false);
        }
        catch (RaftRequestException failure)
        {
            throw new BackupException($"failed to back up group '{group.Name}': {failure.Message}", RaftOutcome.NotDone, failure);
        }

        if (status.HasBackupKey)
        {
            throw new BackupException(
                "the cluster has an encryption key, but this process would write the backup unencrypted; give it the key in "
                + "raft.backup.encryption-key, or set that to none");
        }
    }

    private static ImmutableArray<T> Select<T>(
        ImmutableArray<T> all, Func<T, string> nameOf, BackupOptions options, string owner)
    {
        if (options.Groups.Except(all.Select(nameOf)).FirstOrDefault() is { } unknown)
        {
            throw new BackupException($"the {owner} has no group '{unknown}', only {string.Join(", ", all.Select(nameOf))}");
        }

        if (all.IsEmpty)
        {
            throw new BackupException($"the {owner} has no groups");
        }

        return all.RemoveAll(group => options.Groups.Count > 0 && !options.Groups.Contains(nameOf(group)));
    }

    /// <summary>Returns the backup's groups that are to be restored, under the names of their targets.</summary>
    private static ImmutableArray<BackupGroup> SelectSources(BackupManifest manifest, RestoreOptions options)
    {
        if (options.SourceGroup is not { } source)
        {
            return Select(manifest.Groups, static group => group.Name, options, "backup");
        }

        if (options.Groups is not [var target])
        {
            throw new BackupException($"to restore from group '{source}', name the group to replace and no other");
        }

        var selected = Select(manifest.Groups, static group => group.Name, options with { Groups = [source] }, "backup");
        return [selected[0] with { Name = target }];
    }

    private static async Task RunStepAsync(BackupGroup group, Func<Task> step, List<GroupReplacement> plans)
    {
        try
        {
            await step().ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is BackupException or RaftRequestException or InvalidDataException)
        {
            var outcome = plans.Exists(static plan => plan.MayBeReplaced) ? RaftOutcome.Unknown : RaftOutcome.NotDone;
            var cause = (failure as RaftRequestException)?.Failure;
            var reason = cause switch
            {
                RestoreRefused refused => refused.Reason,
                ClientStopped => "the process is stopping",
                _ => failure.Message,
            };
            var consequence = cause switch
            {
                RestoreRefused { Outcome: RaftOutcome.Unknown } when outcome == RaftOutcome.NotDone =>
                    "This restore changed nothing, but another may have: check the state before you run it again",
                _ when outcome == RaftOutcome.NotDone => "Nothing was changed",
                RestoreRefused or ({ IsPermanent: true } and not ClientStopped) =>
                    "The restore is incomplete: keep clients away, remove that cause, and run it again",
                _ => "The restore is incomplete: keep clients away, and run it again",
            };

            // A repeated restore saves states that this one has already replaced.
            var saved = plans.Select(static plan => plan.Replaced?.Path).OfType<string>().ToList();
            if (outcome != RaftOutcome.NotDone && saved is [_, ..])
            {
                consequence += $". The states from before are in {string.Join(" and ", saved)}";
            }

            throw new BackupException(
                $"failed to restore group '{group.Name}': {reason.TrimEnd('.')}. {consequence}", outcome, failure);
        }
    }

    private async Task<(ReplacedState State, long Index)> SaveReplacedAsync(
        GroupBackup target, IReplacedStates states, RestoreRun run, long restoredBytes)
    {
        var options = new BackupOptions { Groups = [target.Name], RetryTimeout = run.Options.RetryTimeout };
        run.Report($"saving the current state of {target.Name}");
        try
        {
            await RequireClustersProtectionAsync(options, run.CancellationToken).ConfigureAwait(false);
            BackupManifest manifest = null!;
            var state = await states.SaveAsync(
                async backup => manifest = await WriteAsync(backup, options, run.CancellationToken).ConfigureAwait(false),
                restoredBytes).ConfigureAwait(false);
            return (state, manifest.Groups[0].Part.Index);
        }
        catch (Exception failure) when (failure is BackupException or IOException or UnauthorizedAccessException)
        {
            var reason = failure is BackupException { InnerException: { } cause } ? cause.Message : failure.Message;
            throw new BackupException(
                $"its current state cannot be saved ({reason.TrimEnd('.')}). Fix that, or add --no-save to give that state up "
                + $"({nameof(RestoreOptions.SavesReplacedState)} = false in code)",
                cause: failure);
        }
    }

    private async Task<List<GroupReplacement>> PlanAsync(BackupManifest manifest, RestoreRun run)
    {
        var plans = new List<GroupReplacement>();
        var sources = SelectSources(manifest, run.Options);
        var restoredBytes = sources.Sum(static group => group.Part.Bytes);
        foreach (var group in sources)
        {
            await RunStepAsync(group, () => AddPlanAsync(group), plans).ConfigureAwait(false);
        }

        var isNamed = plans.Exists(plan => plan.Identity.ToString() == run.Options.TargetIdentity);
        foreach (var plan in plans)
        {
            plan.IsNamed = isNamed;
            await RunStepAsync(plan.Group, plan.CheckAsync, plans).ConfigureAwait(false);
        }

        return plans;

        async Task AddPlanAsync(BackupGroup group)
        {
            var target = _groups.FirstOrDefault(candidate => candidate.Name == group.Name) ?? throw new BackupException(
                $"the cluster has only the groups {string.Join(", ", _groups.Select(static known => known.Name))}. Add it, "
                + "or name the groups to restore");
            await target.RequireOwnLeaderAsync(run.CancellationToken).ConfigureAwait(false);
            var upload = await run.PlanUploadAsync(group, target.Client).ConfigureAwait(false);
            var isForeign = upload.Target.Configuration.Identity.ToString() != group.Identity;
            var restored = group with { IsForeign = isForeign, IsPausedAsCopy = isForeign && target.IsTyped() };
            plans.Add(new GroupReplacement(restored, target, upload, run)
            {
                SaveAsync = states => SaveReplacedAsync(target, states, run, restoredBytes),
            });
        }
    }
}
