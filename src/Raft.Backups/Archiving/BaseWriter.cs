using Akka.Event;
using Raft.Actors.Node.Services.Archive;
using Raft.Actors.StateMachine.Exporting;
using Raft.Actors.Storage.Restore;

namespace Raft.Backups.Archiving;

/// <summary>Copies one replica as a backup does, and stores the copy only if the other replicas do not doubt it.</summary>
/// <param name="group">The group.</param>
/// <param name="folder">The timeline.</param>
/// <param name="log">The log of this server, which leads.</param>
internal sealed class BaseWriter(ArchivedGroup group, TimelineFolder folder, AppliedEntries log)
{
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Writes a base, and reads it back.</summary>
    /// <exception cref="BackupException">No replica's state can be copied.</exception>
    /// <exception cref="IOException">The store has failed, or has damaged the base.</exception>
    public async Task<StoredBase> WriteAsync(CancellationToken stopping)
    {
        var options = new BackupOptions { RetryTimeout = RetryTimeout };
        var run = new BackupRun(new BackupWriter(Stream.Null), options, groups: 1, group.Time, stopping) { Group = group.Name };
        StoredBase stored = null!;
        await run.RetryAsync(async attempt =>
        {
            var export = await StateExport.OpenAsync(group.System, group.Client, includesSessions: true, attempt, run)
                .ConfigureAwait(false);
            stored = await StoreAsync(export, stopping).ConfigureAwait(false);
        }).ConfigureAwait(false);
        try
        {
            await folder.ReadAsync(stored, onBlock: null, stopping).ConfigureAwait(false);
        }
        catch (InvalidDataException damaged)
        {
            // The next attempt needs another name, because a locked store keeps this object, and no upload replaces it.
            group.Client.Actor.Tell(new ApplyBarrier(), ActorRefs.Nobody);
            await folder.DeleteAsync(stored, stopping).ConfigureAwait(false);
            throw new IOException($"the store has lost or damaged a base that was just written: {damaged.Message}", damaged);
        }

        group.Log.Info("Wrote a base at index {Index} to the log archive of {Group}", stored.Last.Index, group.Name);
        return stored;
    }

    private static async Task<string?> ConfirmAsync(StateExport export, CancellationToken stopping)
    {
        var (verdict, reason) = await export.Confirmation.WaitAsync(stopping).ConfigureAwait(false);
        return verdict switch
        {
            CopyVerdict.Confirmed => null,
            CopyVerdict.NotHashable => reason,
            _ => throw new RaftRequestException(new SnapshotNotFound(reason)),
        };
    }

    private async Task<StoredBase> StoreAsync(StateExport export, CancellationToken stopping)
    {
        var image = export.BlocksAsync(stopping).GetAsyncEnumerator(stopping);
        await using var disposal = image.ConfigureAwait(false);
        await image.MoveNextAsync().ConfigureAwait(false);
        var head = ImageHead.Read(image.Current);

        // The client has followed another leader, whose log need not be this timeline's after a forced recovery.
        if (head.Term != log.Term || export.Group != log.Group)
        {
            throw new BackupException($"the copied state is from term {head.Term}, but this server has led term {log.Term}");
        }

        var stored = new StoredBase(
            new LogPosition(head.Index, head.Term, head.Timestamp), head.Timestamp + (log.ClockOffset ?? 0), export.LogTime,
            (long)group.Settings.Retention.TotalMilliseconds, log.Build);
        var header = new BaseHeader(folder.KeyOf(stored), export.StateMachine);
        var id = group.Client.Environment.NewGuid();
        await folder.WriteAsync(stored, WriteContentAsync, stopping).ConfigureAwait(false);
        return stored;

        Task WriteContentAsync(Stream output) =>
            BaseFormat.WriteAsync(output, id, header, image, group.Backup.ReadLastOffset, DescribeAsync, stopping);

        async Task<BackupGroup> DescribeAsync(BlockDigest state, long? lastOffset)
        {
            var part = new BackupPart(BaseFormat.StatePart, head.Index, head.Version, state.Bytes, state.Checksum)
            {
                Time = stored.Moment.Time,
                LogTime = export.LogTime,
                Level = head.Level,
                LastOffset = lastOffset,
            };
            return new BackupGroup(group.Name, part)
            {
                Identity = log.Group.ToString(),
                StateMachine = export.StateMachine,
                Unconfirmed = await ConfirmAsync(export, stopping).ConfigureAwait(false),
            };
        }
    }
}
