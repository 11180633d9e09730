using Raft.Actors.Protocol;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Migration;

/// <summary>
/// Imports one entity: first its snapshots, then its events. The progress of an earlier run is read from the group, so an
/// import can be resumed.
/// </summary>
internal sealed class EntityImport(IEntitySource source, EntityClient group, string entity, CancellationToken cancellationToken)
{
    private long _events;
    private long _snapshots;

    public async Task<ImportedEntity> RunAsync()
    {
        try
        {
            var outcome = await CopyAsync().ConfigureAwait(false);
            return new ImportedEntity(entity, outcome, _events, _snapshots);
        }
        catch (Exception failure) when (failure is not OperationCanceledException || !cancellationToken.IsCancellationRequested)
        {
            throw new RaftPersistenceException(
                $"The import stopped at '{entity}'; fix the cause and run it again. {failure.Message}", Outcome.Unknown, failure);
        }
    }

    private async Task<ImportOutcome> CopyAsync()
    {
        var highest = await source.HighestAsync(entity, cancellationToken).ConfigureAwait(false);
        var first = await ApplyAsync(new ImportEvents(entity, 0, [], 0)).ConfigureAwait(false);

        // Copy snapshots before events, so that an entity whose last event was imported has all of its data when it resumes
        // writing.
        var result = first is EntityState begun ? await CopySnapshotsAsync(begun.Revision).ConfigureAwait(false) ?? first : first;
        while (result is EntityState state && state.Highest < highest)
        {
            result = await CopyPageAsync(state.Highest, highest).ConfigureAwait(false);
        }

        return result is WrittenSinceImport written
            ? (written.ImportedTo < highest ? ImportOutcome.Conflict : ImportOutcome.WrittenOn)
            : result == first && _snapshots == 0 ? ImportOutcome.Unchanged
            : ImportOutcome.Copied;
    }

    private async Task<EntityResult> CopyPageAsync(long after, long highest)
    {
        EntityResult? result = null;
        var events = await source.ReadAsync(entity, after, highest, cancellationToken).ConfigureAwait(false);
        foreach (var batch in events.InBatches(group.Settings.PageBytes, static stored => stored.Size))
        {
            var last = batch[^1].Data.Number;
            result = await ApplyAsync(new ImportEvents(entity, after, batch, last)).ConfigureAwait(false);
            if ((result as EntityState)?.Highest != last)
            {
                break;
            }

            (after, _events) = (last, _events + batch.Length);
        }

        // Import the highest sequence number even if no events remain, so that the sequence numbers of deleted events are not
        // reused.
        return result ?? await ApplyAsync(new ImportEvents(entity, after, [], highest)).ConfigureAwait(false);
    }

    private async Task<WrittenSinceImport?> CopySnapshotsAsync(long revision)
    {
        var to = long.MaxValue;
        while (await source.LoadAsync(entity, to, cancellationToken).ConfigureAwait(false) is var (header, bytes))
        {
            to = header.Number - 1;
            var same = new FindSnapshot(entity, new(header.Number, header.Number, header.Timestamp, header.Timestamp));
            while (await group.ReadAsync<EntityResult>(same, null, cancellationToken).ConfigureAwait(false) is NoSnapshot)
            {
                switch (await SaveAsync(header, bytes, revision).ConfigureAwait(false))
                {
                    case SnapshotsChanged changed:
                        (revision, _snapshots) = (changed.Revision, _snapshots + 1);
                        break;
                    case RevisionOutdated outdated:
                        // A delayed part from an earlier run was applied in between, so retry with the new revision.
                        revision = outdated.Revision;
                        break;
                    case var other:
                        return (WrittenSinceImport)other;
                }
            }
        }

        return null;
    }

    private async Task<EntityResult> SaveAsync(SnapshotHeader header, ReadOnlyMemory<byte> bytes, long revision)
    {
        foreach (var part in SnapshotClient.Split(entity, header, bytes, group.Settings.PageBytes))
        {
            var result = await ApplyAsync(new ImportSnapshotPart(part with { Revision = revision })).ConfigureAwait(false);
            if (result is not SnapshotsChanged changed)
            {
                return result;
            }

            revision = changed.Revision;
        }

        return new SnapshotsChanged(revision);
    }

    private Task<EntityResult> ApplyAsync(EntityCommand command) =>
        group.ApplyAsync<EntityResult>(command, null, cancellationToken);
}
