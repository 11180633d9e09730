using Raft.Actors.Integrity;
using Raft.Actors.StateMachine;
using Raft.Partitions.Model;
using Raft.Partitions.State;
using Raft.Persistence.Backups;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;
using Raft.Persistence.Store;
using Raft.Persistence.Store.Sqlite;
using Raft.Persistence.Transfer;

namespace Raft.Persistence.Migration;

/// <summary>A summary of a backup's contents.</summary>
/// <param name="Entities">The number of persistence IDs.</param>
/// <param name="LastOffset">The last offset that the group had assigned.</param>
public sealed record BackupReport(long Entities, long LastOffset)
{
    /// <summary>The number of the partition that was backed up, starting at 1; 0 for an unpartitioned group.</summary>
    public int Partition { get; init; }
}

/// <summary>
/// Backs up and restores a group's entities (docs/operations/backup.md). Neither needs the application's types.
/// </summary>
public static class EntityBackup
{
    private const int MaxWalAttempts = 10;

    // Commits of another process can only be detected by polling. A server commits every 100 ms.
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(25);

    /// <summary>
    /// Writes an online backup from any running server. The backup is a consistent point-in-time copy, contains every write
    /// that was acknowledged before the call, and is fsynced. Call this in the server's process, or in another process on its
    /// machine.
    /// </summary>
    /// <param name="group">The connection to the group, which must have a leader.</param>
    /// <param name="stateDirectory">
    /// The server's <c>{raft.storage.directory}/{group}/{server}/state</c>. With partitions, pass the directory of one
    /// replica, such as <c>data/entities-16.p3/a/state</c>; the backup then contains that partition.
    /// </param>
    /// <param name="file">The backup's path. Its directory must exist, and the file must not.</param>
    /// <param name="cancellationToken">Cancels the backup, leaving no file behind.</param>
    /// <returns>A summary of the backup.</returns>
    /// <exception cref="StateDamagedException">
    /// The server's state is corrupt, or has diverged from the majority of replicas.
    /// </exception>
    /// <exception cref="IOException">A file cannot be read or written.</exception>
    /// <exception cref="RaftPersistenceException">
    /// The group does not respond, or the server's state does not match it.
    /// </exception>
    public static async Task<BackupReport> WriteAsync(
        EntityStore group, string stateDirectory, string file, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(group);
        if (File.Exists(file))
        {
            throw new IOException($"{file} already exists. A backup never overwrites a file; choose another name.");
        }

        ThrowIfOutvoted(stateDirectory);
        using var source = new Database(Path.GetFullPath(Path.Combine(stateDirectory, Schema.FileName)), isReadOnly: true);
        Schema.Check(source);
        VerifyWal(source);
        var owner = await OwnerOfAsync(group.Groups, source, cancellationToken).ConfigureAwait(false);
        await AwaitAcknowledgedAsync(owner, source, cancellationToken).ConfigureAwait(false);
        await ThrowIfAheadAsync(owner, source, cancellationToken).ConfigureAwait(false);
        source.InterruptOn(cancellationToken);
        try
        {
            var totals = await Task.Run(() => BackupFile.Write(source, Path.GetFullPath(file)), cancellationToken)
                .ConfigureAwait(false);
            return ReportOf(group.Groups, owner, totals);
        }
        catch (IOException interruption) when (cancellationToken.IsCancellationRequested)
        {
            throw new OperationCanceledException("The backup was interrupted.", interruption, cancellationToken);
        }
    }

    /// <summary>
    /// Restores a backup into a new group, through its log. Events keep their offsets. The group serves no entity until the
    /// restore is complete. An interrupted restore can be resumed with the same file, and repeating a completed one has no
    /// effect.
    /// </summary>
    /// <param name="group">The connection to the group. No entity may have written to it.</param>
    /// <param name="file">The backup's path.</param>
    /// <param name="cancellationToken">Interrupts the restore.</param>
    /// <returns>A summary of the restored backup.</returns>
    /// <exception cref="IOException">The file cannot be read.</exception>
    /// <exception cref="InvalidDataException">
    /// The file is corrupt, was written by a newer version, or is not a backup.
    /// </exception>
    /// <exception cref="RaftPersistenceException">
    /// The group is not empty, does not respond, or has a different number of partitions.
    /// </exception>
    public static async Task<BackupReport> RestoreAsync(
        EntityStore group, string file, CancellationToken cancellationToken = default) =>
        (await RestoreAsync(group, [file], cancellationToken).ConfigureAwait(false))[0];

    /// <summary>
    /// Restores one backup per partition into a new partitioned group. A partition serves no entity until its own backup is
    /// restored. An interrupted restore can be resumed with the same files.
    /// </summary>
    /// <param name="group">
    /// The connection to the partitions. Their number must be the same as when the backups were written.
    /// </param>
    /// <param name="files">One backup of each partition, in any order.</param>
    /// <param name="cancellationToken">Interrupts the restore.</param>
    /// <returns>A summary for each partition, in partition order.</returns>
    /// <exception cref="IOException">A file cannot be read.</exception>
    /// <exception cref="InvalidDataException">
    /// A file is corrupt, was written by a newer version, or is not a backup.
    /// </exception>
    /// <exception cref="RaftPersistenceException">
    /// A partition is not empty or does not respond, or the files do not match the partitions.
    /// </exception>
    public static async Task<IReadOnlyList<BackupReport>> RestoreAsync(
        EntityStore group, IEnumerable<string> files, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(group);
        ArgumentNullException.ThrowIfNull(files);
        var (groups, backups) = (group.Groups, new Dictionary<EntityClient, BackupFile>());
        try
        {
            foreach (var file in files)
            {
                await Task.Run(() => Open(groups, Path.GetFullPath(file), backups), cancellationToken).ConfigureAwait(false);
            }

            if (groups.All.FirstOrDefault(client => !backups.ContainsKey(client)) is { } missing)
            {
                throw new RaftPersistenceException(
                    $"None of the files is a backup of group {missing.Name}. Pass one backup of each partition.");
            }

            var restores = groups.All.Select(client => new EntityRestore(client, backups[client].Id, cancellationToken)).ToList();

            // Fail before any partition is locked for the restore, if another already has data.
            await Task.WhenAll(restores.Select(static restore => restore.CheckAsync())).ConfigureAwait(false);

            // Start the restore on all partitions first, so that no entity can recover from, or write to, a still empty
            // partition while another is being restored.
            await Task.WhenAll(restores.Select(static restore => restore.BeginAsync())).ConfigureAwait(false);
            foreach (var (client, restore) in groups.All.Zip(restores))
            {
                await restore.RunAsync(backups[client].Commands().ToAsyncEnumerable()).ConfigureAwait(false);
            }

            return [.. groups.All.Select(client => ReportOf(groups, client, backups[client].Totals))];
        }
        finally
        {
            backups.Values.ToList().ForEach(static backup => backup.Dispose());
        }
    }

    /// <summary>
    /// Verifies the write-ahead log, with retries. A concurrent checkpoint may update the checkpoint progress file after the
    /// WAL was read, so only a persistent mismatch is corruption.
    /// </summary>
    private static void VerifyWal(Database source)
    {
        for (var attempt = 1; source.HasChecksums; attempt++)
        {
            try
            {
                _ = StateRow.ReadBookmark(source);
                source.VerifyWal();
                return;
            }
            catch (StateDamagedException) when (attempt < MaxWalAttempts)
            {
                // Retry. The exception from the last attempt propagates.
            }
        }
    }

    private static void ThrowIfOutvoted(string stateDirectory)
    {
        if (new ReplicaFiles(Path.GetFullPath(Path.Combine(stateDirectory, ".."))).ReadMarks().Outvoted is { } outvoted)
        {
            throw new StateDamagedException($"{stateDirectory} awaits a repair: {outvoted.Reason}. Back up another server.");
        }
    }

    private static BackupReport ReportOf(EntityGroups groups, EntityClient group, Totals totals) =>
        new(totals.Entities, totals.LastPosition) { Partition = group.Slots is null ? 0 : groups.All.IndexOf(group) + 1 };

    /// <summary>
    /// Finds the group that serves the given slots. Entities restored into any other group would appear to have no events.
    /// </summary>
    private static EntityClient GroupOf(EntityGroups groups, SlotRange? slots, string path) =>
        groups.All.FirstOrDefault(group => group.Slots == slots) ?? throw new RaftPersistenceException(
            $"{path} contains {(slots is { } range ? $"a partition with {range.Count} of the 1,024 slots" : "a whole group")}, "
            + $"but AddPersistence has {groups.Settings.Partitions} partitions. Use the number that the file was written "
            + "with.");

    private static void Open(EntityGroups groups, string path, Dictionary<EntityClient, BackupFile> backups)
    {
        var backup = new BackupFile(path);
        try
        {
            var group = GroupOf(groups, backup.Partition?.Slots, path);
            if (backups.Values.Any(other => other.Partition?.Map != backup.Partition?.Map))
            {
                throw new RaftPersistenceException(
                    $"{path} is from a different deployment than the preceding files. Pass backups of one deployment only.");
            }

            if (!backups.TryAdd(group, backup))
            {
                throw new RaftPersistenceException($"{path} is a second backup of group {group.Name}. Pass only one.");
            }
        }
        catch
        {
            backup.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Finds the group that a database belongs to. A new replica records its partition only with its first commit, so this
    /// method may wait for that commit.
    /// </summary>
    private static async Task<EntityClient> OwnerOfAsync(
        EntityGroups groups, Database source, CancellationToken cancellationToken)
    {
        var deadline = groups.Now + groups.Settings.ReadTimeout;
        while (SlotsOf() is null && groups.Partitions is not null && StateRow.Read(source).Totals == default)
        {
            if (groups.Now > deadline)
            {
                throw new RaftPersistenceException(
                    $"{source.Path} is still empty. Take the backup from a replica that has caught up.");
            }

            await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
        }

        return GroupOf(groups, SlotsOf(), source.Path);

        SlotRange? SlotsOf() => FixedPartitionMachine.PartitionOf(StateRow.ReadBookmark(source))?.Slots;
    }

    /// <summary>
    /// Rejects a database that is ahead of the group. A server applies only committed entries, so a later read of its own
    /// group must include all of them.
    /// </summary>
    private static async Task ThrowIfAheadAsync(EntityClient group, Database source, CancellationToken cancellationToken)
    {
        var local = StateMark.Of(StateRow.Read(source).Totals);
        var statistics = await group.ReadAsync<EntityStatistics>(new ReadStatistics(), null, cancellationToken)
            .ConfigureAwait(false);
        if (!new StateMark(statistics.LastPosition, statistics.Changes).IsAtLeast(local))
        {
            throw new RaftPersistenceException(
                $"{source.Path} has changes that the group does not have, "
                    + $"at offset {local.Position} of {statistics.LastPosition}. It belongs to another group, "
                    + "or predates a restore. Pass the directory of a running server.");
        }
    }

    private static async Task AwaitAcknowledgedAsync(EntityClient group, Database source, CancellationToken cancellationToken)
    {
        var statistics = await group.ReadAsync<EntityStatistics>(new ReadStatistics(), null, cancellationToken)
            .ConfigureAwait(false);
        var deadline = group.Now + group.Settings.ReadTimeout;
        while (StateMark.Of(StateRow.Read(source).Totals) is var local
            && !local.IsAtLeast(new(statistics.LastPosition, statistics.Changes)))
        {
            if (group.Now > deadline)
            {
                throw new RaftPersistenceException(
                    $"{source.Path} is lagging behind its group, at offset {local.Position} of {statistics.LastPosition}. "
                        + "Take the backup from a running server that has caught up.");
            }

            await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
        }
    }
}
