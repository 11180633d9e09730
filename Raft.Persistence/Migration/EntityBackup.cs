using Raft.Persistence.Client;
using Raft.Persistence.Messages;
using Raft.Persistence.Store.Sqlite;
using Raft.Persistence.Transfer;

namespace Raft.Persistence.Migration;

/// <summary>What a backup holds.</summary>
/// <param name="Entities">How many persistence ids.</param>
/// <param name="LastOffset">The last offset that its group had given out.</param>
public sealed record BackupReport(long Entities, long LastOffset);

/// <summary>Backups of a group's entities (docs/entities-operations.md). They need none of the application's types.</summary>
public static class EntityBackup
{
    // Another process tells nobody of its commits. It makes one each 100 ms.
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(25);

    /// <summary>
    /// Writes a backup from any running server, while the group goes on. It shows one moment, holds all that was acknowledged
    /// before the call, and is synced. Call it in the server's process, or in another one on its machine.
    /// </summary>
    /// <param name="group">The way to the group, which must have a leader.</param>
    /// <param name="stateDirectory">The server's <c>{raft.storage.directory}/{group}/{server}/state</c>.</param>
    /// <param name="file">The backup's path. Its directory must exist, and the file must not.</param>
    /// <param name="cancellation">Interrupts it. No file is left.</param>
    /// <exception cref="IOException">A file cannot be read or written.</exception>
    /// <exception cref="RaftPersistenceException">The group does not answer, or the state does not match it.</exception>
    public static async Task<BackupReport> WriteAsync(
        EntitySystem group, string stateDirectory, string file, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(group);
        if (File.Exists(file))
        {
            throw new IOException($"{file} exists. A backup replaces no file: choose another name.");
        }

        using var source = new Database(Path.GetFullPath(Path.Combine(stateDirectory, Schema.FileName)), isReadOnly: true);
        Schema.Check(source);
        await AwaitAcknowledgedAsync(group.Entities, source, cancellation).ConfigureAwait(false);
        await RefuseIfAheadAsync(group.Entities, source, cancellation).ConfigureAwait(false);
        source.StopAt(cancellation);
        try
        {
            var totals = await Task.Run(() => BackupFile.Write(source, Path.GetFullPath(file)), cancellation)
                .ConfigureAwait(false);
            return new BackupReport(totals.Entities, totals.LastPosition);
        }
        catch (IOException stopped) when (cancellation.IsCancellationRequested)
        {
            throw new OperationCanceledException("The backup was interrupted.", stopped, cancellation);
        }
    }

    /// <summary>
    /// Fills a new group from a backup, through its log. Events keep their offsets. Until its end the group serves
    /// no entity. It may be interrupted and run again with the same file; after its end that changes nothing.
    /// </summary>
    /// <param name="group">The way to the group. No entity may have written there.</param>
    /// <param name="file">The backup's path.</param>
    /// <param name="cancellation">Interrupts it.</param>
    /// <exception cref="IOException">The file cannot be read.</exception>
    /// <exception cref="InvalidDataException">The file is damaged, of a newer version, or no backup.</exception>
    /// <exception cref="RaftPersistenceException">The group is not new, or does not answer.</exception>
    public static async Task<BackupReport> RestoreAsync(EntitySystem group, string file, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(group);
        using var backup = await Task.Run(() => new BackupFile(Path.GetFullPath(file)), cancellation).ConfigureAwait(false);
        var progress = await ApplyAsync(new RestoreItems(backup.Id, 0, [], [], [], -1)).ConfigureAwait(false);
        while (!progress.IsComplete)
        {
            foreach (var command in backup.Commands(progress.Items, group.Entities.Settings.PageBytes))
            {
                progress = await ApplyAsync(command).ConfigureAwait(false);
                if (progress.Items != command.After + command.Count)
                {
                    // A command of another run has come between.
                    break;
                }
            }
        }

        return new BackupReport(backup.Totals.Entities, backup.Totals.LastPosition);

        Task<RestoreProgress> ApplyAsync(RestoreItems items) =>
            group.Entities.ApplyAsync<RestoreProgress>(items, null, cancellation);
    }

    /// <summary>A server applies only what is committed, so a later read of its own group shows all that it has.</summary>
    private static async Task RefuseIfAheadAsync(EntityClient group, Database source, CancellationToken cancellation)
    {
        var own = StateMark.Of(StateRow.Read(source).Totals);
        var held = await group.ReadAsync<EntityStatistics>(new ReadStatistics(), null, cancellation).ConfigureAwait(false);
        if (!new StateMark(held.LastPosition, held.Changes).Reaches(own))
        {
            throw new RaftPersistenceException(
                $"{source.Path} has changes that the group lacks, at offset {own.Position} of {held.LastPosition}. It is of "
                + "another group, or from before a restore. Name the directory of a server that runs.");
        }
    }

    private static async Task AwaitAcknowledgedAsync(EntityClient group, Database source, CancellationToken cancellation)
    {
        var held = await group.ReadAsync<EntityStatistics>(new ReadStatistics(), null, cancellation).ConfigureAwait(false);
        var deadline = group.Now + group.Settings.ReadTimeout;
        while (StateMark.Of(StateRow.Read(source).Totals) is var own && !own.Reaches(new(held.LastPosition, held.Changes)))
        {
            if (group.Now > deadline)
            {
                throw new RaftPersistenceException(
                    $"{source.Path} stays behind its group, at offset {own.Position} of {held.LastPosition}. "
                    + "Take the backup from a server that runs and keeps up.");
            }

            await Task.Delay(LookInterval, cancellation).ConfigureAwait(false);
        }
    }
}
