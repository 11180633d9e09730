using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Migration;

/// <summary>The outcome of importing one entity.</summary>
internal enum ImportOutcome
{
    /// <summary>Events or snapshots were copied, and the group now has all of the entity's data.</summary>
    Copied,

    /// <summary>Nothing was copied, because the group already had everything or the source has no data.</summary>
    Unchanged,

    /// <summary>The entity was skipped, because it has written to the group after all its events were copied.</summary>
    WrittenOn,

    /// <summary>The entity was skipped, because it has written to the group although some events were never copied.</summary>
    Conflict,
}

/// <summary>
/// Imports one entity: first its snapshots, then its events. The progress of an earlier run is read from the group, so an
/// import can be resumed.
/// </summary>
internal sealed class EntityImport(
    IEntitySource source, EntityClient group, string entity, ImportTracker tracker, CancellationToken cancellationToken)
{
    private bool _hasCopiedSnapshot;

    public async Task<ImportOutcome> RunAsync(Lazy<Task<bool>> mayAppend)
    {
        var highest = await source.HighestAsync(entity, cancellationToken).ConfigureAwait(false);
        var first = await ApplyAsync(new ImportEvents(entity, 0, [], 0)).ConfigureAwait(false);

        // Copy snapshots before events, so that an entity whose last event was imported has all of its data when it resumes
        // writing.
        if ((first as EntityState)?.Highest < highest && !await mayAppend.Value.ConfigureAwait(false))
        {
            // A concurrent run may have finished the import since, and started the application.
            first = await ApplyAsync(new ImportEvents(entity, 0, [], 0)).ConfigureAwait(false);
            if ((first as EntityState)?.Highest < highest)
            {
                throw new InvalidOperationException(
                    $"It has events that were not copied before the application wrote to {group.Name}. They would follow the "
                    + "application's events, which a projection that resumes after the import would skip. Import into new "
                    + $"servers, or set {nameof(ImportOptions.AllowOverlappingOffsets)} and reset every projection yourself.");
            }
        }

        var result = first is EntityState begun ? await CopySnapshotsAsync(begun.Revision).ConfigureAwait(false) ?? first : first;
        while (result is EntityState state && state.Highest < highest)
        {
            result = await CopyPageAsync(state.Highest, highest).ConfigureAwait(false);
        }

        if (result is WrittenSinceImport written)
        {
            return (written.ImportedTo < highest ? ImportOutcome.Conflict : ImportOutcome.WrittenOn);
        }

        if (result == first && !_hasCopiedSnapshot)
        {
            return ImportOutcome.Unchanged;
        }

        return ImportOutcome.Copied;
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

            after = last;
            tracker.AddEvents(batch.Length);
        }

        // Import the highest sequence number even if no events remain, so that the sequence numbers of deleted events are not
        // reused.
        return result ?? await ApplyAsync(new ImportEvents(entity, after, [], highest)).ConfigureAwait(false);
    }

    private async Task<WrittenSinceImport?> CopySnapshotsAsync(long revision)
    {
        var to = long.MaxValue;
        var writer = new SnapshotWriter(group, entity, isImport: true, cancellationToken);
        while (await source.LoadAsync(entity, to, cancellationToken).ConfigureAwait(false) is var (header, bytes))
        {
            to = header.Number - 1;
            var same = new FindSnapshot(entity, new(header.Number, header.Number, header.Timestamp, header.Timestamp));
            while (await group.ReadAsync<EntityResult>(same, null, cancellationToken).ConfigureAwait(false) is NoSnapshot)
            {
                switch (await writer.TrySaveAsync(header, bytes, revision).ConfigureAwait(false))
                {
                    case SnapshotsChanged changed:
                        revision = changed.Revision;
                        _hasCopiedSnapshot = true;
                        tracker.AddSnapshot();
                        break;
                    case RevisionOutdated outdated:
                        // A part from another run was applied in between, so retry with the new revision.
                        revision = outdated.Revision;
                        break;
                    case var other:
                        return (WrittenSinceImport)other;
                }
            }
        }

        return null;
    }

    private Task<EntityResult> ApplyAsync(EntityCommand command) =>
        group.ApplyAsync<EntityResult>(command, null, cancellationToken);
}
