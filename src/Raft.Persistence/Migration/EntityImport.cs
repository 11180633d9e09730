using Raft.Actors.Protocol;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Migration;

/// <summary>Copies one entity: its snapshots, then its events. Only the group knows how far an earlier run has come.</summary>
internal sealed class EntityImport(IEntitySource source, EntityClient group, string entity, CancellationToken cancellation)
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
        catch (Exception failure) when (failure is not OperationCanceledException || !cancellation.IsCancellationRequested)
        {
            throw new RaftPersistenceException(
                $"The import stops at '{entity}'; mend the cause, and run it again. {failure.Message}", Outcome.Unknown, failure);
        }
    }

    private async Task<ImportOutcome> CopyAsync()
    {
        var highest = await source.HighestAsync(entity, cancellation).ConfigureAwait(false);
        var first = await ApplyAsync(new ImportEvents(entity, 0, [], 0)).ConfigureAwait(false);

        // Snapshots first: an entity that has got its last number before it writes on has then got everything.
        var answer = first is EntityState begun ? await CopySnapshotsAsync(begun.Revision).ConfigureAwait(false) ?? first : first;
        while (answer is EntityState state && state.Highest < highest)
        {
            answer = await CopyPageAsync(state.Highest, highest).ConfigureAwait(false);
        }

        return answer is WrittenOn written ? (written.ImportedTo < highest ? ImportOutcome.Conflict : ImportOutcome.WrittenOn)
            : answer == first && _snapshots == 0 ? ImportOutcome.Unchanged
            : ImportOutcome.Copied;
    }

    private async Task<EntityAnswer> CopyPageAsync(long after, long highest)
    {
        EntityAnswer? answer = null;
        var events = await source.ReadAsync(entity, after, highest, cancellation).ConfigureAwait(false);
        foreach (var batch in events.InBatches(group.Settings.PageBytes, static stored => stored.Size))
        {
            var last = batch[^1].Data.Number;
            answer = await ApplyAsync(new ImportEvents(entity, after, batch, last)).ConfigureAwait(false);
            if ((answer as EntityState)?.Highest != last)
            {
                break;
            }

            (after, _events) = (last, _events + batch.Length);
        }

        // The numbers of deleted events must not come again.
        return answer ?? await ApplyAsync(new ImportEvents(entity, after, [], highest)).ConfigureAwait(false);
    }

    private async Task<WrittenOn?> CopySnapshotsAsync(long revision)
    {
        var to = long.MaxValue;
        while (await source.LoadAsync(entity, to, cancellation).ConfigureAwait(false) is var (header, bytes))
        {
            to = header.Number - 1;
            var same = new FindSnapshot(entity, new(header.Number, header.Number, header.Timestamp, header.Timestamp));
            while (await group.ReadAsync<EntityAnswer>(same, null, cancellation).ConfigureAwait(false) is NoSnapshot)
            {
                switch (await SaveAsync(header, bytes, revision).ConfigureAwait(false))
                {
                    case SnapshotsChanged changed:
                        (revision, _snapshots) = (changed.Revision, _snapshots + 1);
                        break;
                    case RevisionOutdated outdated:
                        // A late part of an earlier run has come between.
                        revision = outdated.Revision;
                        break;
                    case var other:
                        return (WrittenOn)other;
                }
            }
        }

        return null;
    }

    private async Task<EntityAnswer> SaveAsync(SnapshotHeader header, ReadOnlyMemory<byte> bytes, long revision)
    {
        foreach (var part in SnapshotClient.Cut(entity, header, bytes, group.Settings.PageBytes))
        {
            var answer = await ApplyAsync(new ImportSnapshotPart(part with { Revision = revision })).ConfigureAwait(false);
            if (answer is not SnapshotsChanged changed)
            {
                return answer;
            }

            revision = changed.Revision;
        }

        return new SnapshotsChanged(revision);
    }

    private Task<EntityAnswer> ApplyAsync(EntityCommand command) => group.ApplyAsync<EntityAnswer>(command, null, cancellation);
}
