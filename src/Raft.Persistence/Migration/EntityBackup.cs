using Raft.Partitions.Model;
using Raft.Persistence.Backups;
using Raft.Persistence.Client;
using Raft.Persistence.Store;

namespace Raft.Persistence.Migration;

/// <summary>A summary of a backup that <see cref="EntityBackup"/> has restored.</summary>
/// <param name="Entities">The number of persistence IDs.</param>
/// <param name="LastOffset">The last offset that the group had assigned.</param>
public sealed record BackupReport(long Entities, long LastOffset)
{
    /// <summary>The number of the partition that was backed up, starting at 1; 0 for an unpartitioned group.</summary>
    public int Partition { get; init; }
}

/// <summary>
/// Restores the SQLite backup files that release 0.1.0 wrote (docs/operations/backup.md), without the application's types.
/// To write and restore new backups, use <see cref="Raft.Backups.BackupClient"/>.
/// </summary>
public static class EntityBackup
{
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
}
