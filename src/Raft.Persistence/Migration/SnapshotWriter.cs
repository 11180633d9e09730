using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Migration;

/// <summary>Saves one snapshot for an import, while other runs of the import may be saving the same one.</summary>
internal sealed class SnapshotWriter(EntityClient group, string entity, bool isImport, CancellationToken cancellationToken)
{
    private static readonly TimeSpan BackoffStep = TimeSpan.FromMilliseconds(250);

    private int _collisions;

    /// <summary>
    /// Saves the snapshot if the entity's snapshots are at the given revision. After <see cref="RevisionOutdated"/>, check
    /// whether the snapshot is still needed, and retry with the result's revision.
    /// </summary>
    public async Task<EntityResult> TrySaveAsync(SnapshotHeader header, ReadOnlyMemory<byte> bytes, long revision)
    {
        foreach (var part in SnapshotClient.Split(entity, header, bytes, group.Settings.PageBytes))
        {
            var save = part with { Revision = revision };
            var result = await group
                .ApplyAsync<EntityResult>(isImport ? new ImportSnapshotPart(save) : save, null, cancellationToken)
                .ConfigureAwait(false);
            if (result is not SnapshotsChanged changed)
            {
                return result is RevisionOutdated outdated && part.Header.Parts > 1
                    ? await BackOffAsync(outdated.Revision).ConfigureAwait(false)
                    : result;
            }

            revision = changed.Revision;
        }

        return new SnapshotsChanged(revision);
    }

    /// <summary>
    /// Waits until the revision stops changing. A first part discards the other run's unfinished snapshot, so two runs that
    /// retried immediately might never finish.
    /// </summary>
    private async Task<RevisionOutdated> BackOffAsync(long revision)
    {
        var delay = BackoffStep * (++_collisions + Random.Shared.NextDouble());
        long before;
        do
        {
            await Task.Delay(delay, cancellationToken).ConfigureAwait(false);
            var state = await group.ReadAsync<EntityState>(new ReadEntity(entity), null, cancellationToken).ConfigureAwait(false);
            before = revision;
            revision = state.Revision;
        }
        while (revision != before);
        return new RevisionOutdated(revision);
    }
}
