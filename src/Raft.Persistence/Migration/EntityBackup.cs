using Raft.Actors.Integrity;
using Raft.Actors.StateMachine;
using Raft.Partitions.Model;
using Raft.Partitions.State;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;
using Raft.Persistence.Store;
using Raft.Persistence.Store.Sqlite;
using Raft.Persistence.Transfer;

namespace Raft.Persistence.Migration;

/// <summary>What a backup holds.</summary>
/// <param name="Entities">How many persistence ids.</param>
/// <param name="LastOffset">The last offset that its group had given out.</param>
public sealed record BackupReport(long Entities, long LastOffset)
{
    /// <summary>The partition that it is of, from 1 on; 0 if one group has all entities.</summary>
    public int Partition { get; init; }
}

/// <summary>Backups of a group's entities (docs/entities-operations.md). They need none of the application's types.</summary>
public static class EntityBackup
{
    private const int MaxWalAttempts = 10;

    // Another process tells nobody of its commits. It makes one each 100 ms.
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(25);

    /// <summary>
    /// Writes a backup from any running server, while the group goes on. It shows one moment, holds all that was acknowledged
    /// before the call, and is synced. Call it in the server's process, or in another one on its machine.
    /// </summary>
    /// <param name="group">The way to the group, which must have a leader.</param>
    /// <param name="stateDirectory">The server's <c>{raft.storage.directory}/{group}/{server}/state</c>. With partitions it is a
    /// replica's, such as <c>data/entities-16.p3/a/state</c>, and the backup has that partition.</param>
    /// <param name="file">The backup's path. Its directory must exist, and the file must not.</param>
    /// <param name="cancellation">Interrupts it. No file is left.</param>
    /// <exception cref="StateDamagedException">The server's state is damaged or outvoted.</exception>
    /// <exception cref="IOException">A file cannot be read or written.</exception>
    /// <exception cref="RaftPersistenceException">The group does not answer, or the state does not match it.</exception>
    public static async Task<BackupReport> WriteAsync(
        EntityStore group, string stateDirectory, string file, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(group);
        if (File.Exists(file))
        {
            throw new IOException($"{file} exists. A backup replaces no file: choose another name.");
        }

        RefuseIfOutvoted(stateDirectory);
        using var source = new Database(Path.GetFullPath(Path.Combine(stateDirectory, Schema.FileName)), isReadOnly: true);
        Schema.Check(source);
        VerifyWal(source);
        var owner = await OwnerOfAsync(group.Groups, source, cancellation).ConfigureAwait(false);
        await AwaitAcknowledgedAsync(owner, source, cancellation).ConfigureAwait(false);
        await RefuseIfAheadAsync(owner, source, cancellation).ConfigureAwait(false);
        source.StopAt(cancellation);
        try
        {
            var totals = await Task.Run(() => BackupFile.Write(source, Path.GetFullPath(file)), cancellation)
                .ConfigureAwait(false);
            return ReportOf(group.Groups, owner, totals);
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
    /// <exception cref="RaftPersistenceException">The group is not new, does not answer, or has other partitions.</exception>
    public static async Task<BackupReport> RestoreAsync(
        EntityStore group, string file, CancellationToken cancellation = default) =>
        (await RestoreAsync(group, [file], cancellation).ConfigureAwait(false))[0];

    /// <summary>Does the same for partitions. None of them serves an entity before its own backup is in.</summary>
    /// <param name="group">The way to the partitions, which must be as many as when the backups were written.</param>
    /// <param name="files">One backup of each partition, in any order.</param>
    /// <param name="cancellation">Interrupts it.</param>
    /// <returns>A report for each partition, from the first on.</returns>
    /// <inheritdoc cref="RestoreAsync(EntityStore, string, CancellationToken)" path="/exception"/>
    public static async Task<IReadOnlyList<BackupReport>> RestoreAsync(
        EntityStore group, IEnumerable<string> files, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(group);
        ArgumentNullException.ThrowIfNull(files);
        var (groups, backups) = (group.Groups, new Dictionary<EntityClient, BackupFile>());
        try
        {
            foreach (var file in files)
            {
                await Task.Run(() => Open(groups, Path.GetFullPath(file), backups), cancellation).ConfigureAwait(false);
            }

            if (groups.All.FirstOrDefault(one => !backups.ContainsKey(one)) is { } missing)
            {
                throw new RaftPersistenceException($"No file has group {missing.Name}. Name one backup of each partition.");
            }

            // Items out of their turn change nothing, but a partition in use refuses them. Then no other one is closed in vain.
            await AskAllAsync(after: int.MaxValue).ConfigureAwait(false);

            // All begin first, so that no partition looks empty to its entities while another is filled.
            var begun = await AskAllAsync(after: 0).ConfigureAwait(false);
            foreach (var (one, progress) in groups.All.Zip(begun))
            {
                await FillAsync(one, backups[one], progress, cancellation).ConfigureAwait(false);
            }

            return [.. groups.All.Select(one => ReportOf(groups, one, backups[one].Totals))];
        }
        finally
        {
            backups.Values.ToList().ForEach(static backup => backup.Dispose());
        }

        Task<RestoreProgress[]> AskAllAsync(long after) => Task.WhenAll(groups.All.Select(one =>
            one.ApplyAsync<RestoreProgress>(new RestoreItems(backups[one].Id, after, [], [], [], -1), null, cancellation)));
    }

    /// <summary>A running checkpoint may rewrite its mark between the two reads, so only a lasting mismatch is damage.</summary>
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
                // The last attempt throws.
            }
        }
    }

    private static void RefuseIfOutvoted(string stateDirectory)
    {
        if (new ReplicaFiles(Path.GetFullPath(Path.Combine(stateDirectory, ".."))).ReadMarks().Outvoted is { } outvoted)
        {
            throw new StateDamagedException($"{stateDirectory} awaits a repair: {outvoted.Reason}. Back up another server.");
        }
    }

    private static BackupReport ReportOf(EntityGroups groups, EntityClient group, Totals totals) =>
        new(totals.Entities, totals.LastPosition) { Partition = group.Slots is null ? 0 : groups.All.IndexOf(group) + 1 };

    /// <summary>Entities in another group than their own would look as if they had no events.</summary>
    private static EntityClient GroupOf(EntityGroups groups, SlotRange? slots, string path) =>
        groups.All.FirstOrDefault(group => group.Slots == slots) ?? throw new RaftPersistenceException(
            $"{path} has {(slots is { } some ? $"a partition with {some.Count} of the 1,024 slots" : "a whole group")}, and "
            + $"AddPersistence has {groups.Settings.Partitions} partitions. Set it as it was for that file.");

    private static void Open(EntityGroups groups, string path, Dictionary<EntityClient, BackupFile> backups)
    {
        var backup = new BackupFile(path);
        try
        {
            var group = GroupOf(groups, backup.Partition?.Slots, path);
            if (backups.Values.Any(other => other.Partition?.Map != backup.Partition?.Map))
            {
                throw new RaftPersistenceException($"{path} is from other servers than the files before it. Name one set.");
            }

            if (!backups.TryAdd(group, backup))
            {
                throw new RaftPersistenceException($"{path} is the second backup of group {group.Name}. Name only one.");
            }
        }
        catch
        {
            backup.Dispose();
            throw;
        }
    }

    private static async Task FillAsync(
        EntityClient group, BackupFile backup, RestoreProgress progress, CancellationToken cancellation)
    {
        while (!progress.IsComplete)
        {
            foreach (var command in backup.Commands(progress.Items, group.Settings.PageBytes))
            {
                progress = await group.ApplyAsync<RestoreProgress>(command, null, cancellation).ConfigureAwait(false);
                if (progress.Items != command.After + command.Count)
                {
                    // A command of another run has come between.
                    break;
                }
            }
        }
    }

    /// <summary>A new replica says which partition it is of with its first commit, which may be under way.</summary>
    private static async Task<EntityClient> OwnerOfAsync(EntityGroups groups, Database source, CancellationToken cancellation)
    {
        var deadline = groups.Now + groups.Settings.ReadTimeout;
        while (SlotsOf() is null && groups.Partitions is not null && StateRow.Read(source).Totals == default)
        {
            if (groups.Now > deadline)
            {
                throw new RaftPersistenceException($"{source.Path} stays empty. Take the backup from a replica that keeps up.");
            }

            await Task.Delay(LookInterval, cancellation).ConfigureAwait(false);
        }

        return GroupOf(groups, SlotsOf(), source.Path);

        SlotRange? SlotsOf() => FixedPartitionMachine.PartitionOf(StateRow.ReadBookmark(source))?.Slots;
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
