using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Query;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;
using static Raft.Persistence.Migration.StoredProjection;

namespace Raft.Persistence.Migration;

/// <summary>Replaces the source journal's offset in an imported projection with the end of the imported events.</summary>
internal sealed class ProjectionCarryOver(
    ActorSystem application, StoredProjection projection, OpenSource source, Offset end, CancellationToken cancellationToken)
{
    private readonly string _id = projection.PersistenceId;
    private readonly EntityClient _group = RaftPersistence.Get(application).Group;
    private readonly EntityPayloadSerializer _events =
        new(application, application.Settings.Config.GetConfig(RaftPersistence.JournalPlugin));
    private readonly EntityPayloadSerializer _snapshots =
        new(application, application.Settings.Config.GetConfig(RaftPersistence.SnapshotPlugin));

    /// <summary>Throws unless the projection can be moved, or has been.</summary>
    public async Task CheckAsync()
    {
        if (RangeOf(end) == 0 || RangeOf(end) == source.Range)
        {
            throw Failure(
                $"the group had data before the import, so its offset {FormatOffset(end)} cannot be distinguished "
                    + "from an offset of the source. Set the projection's offset yourself, or import into a new group");
        }

        await FindUnmovedAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// Moves the projection, unless another run has. Each change is conditional on the state that was read before the
    /// checkpoint, so it cannot overwrite the progress of a projection that another process has already started.
    /// </summary>
    public async Task RunAsync()
    {
        var writer = new SnapshotWriter(_group, _id, isImport: false, cancellationToken);
        for (var isStored = false; !isStored;)
        {
            var state = await _group.ReadAsync<EntityState>(new ReadEntity(_id), null, cancellationToken).ConfigureAwait(false);
            if (await FindUnmovedAsync().ConfigureAwait(false) is not var (payload, _, snapshot))
            {
                return;
            }

            var replacement = projection.Replace(payload, end);
            var storing = snapshot is null
                ? TryAppendAsync(replacement, state.Highest)
                : TryReplaceAsync(writer, replacement, snapshot, state.Revision);
            isStored = await storing.ConfigureAwait(false);
        }
    }

    private static long RangeOf(Offset offset) => ImportRange.Of(offset is Sequence sequence ? sequence.Value : 0);

    /// <summary>Returns the checkpoint to replace; null if the projection already has an offset of the target.</summary>
    private async Task<StoredOffset?> FindUnmovedAsync()
    {
        var checkpoint = await projection.FindOffsetAsync(application, cancellationToken).ConfigureAwait(false);
        if (RangeOf(checkpoint.Offset) == RangeOf(end))
        {
            return null;
        }

        await RequireFullyReadAsync(checkpoint.Offset).ConfigureAwait(false);
        return checkpoint;
    }

    /// <summary>
    /// Throws unless the projection has read the whole source. An import does not preserve the order between entities, so
    /// only the end of the source maps to an offset in the group.
    /// </summary>
    private async Task RequireFullyReadAsync(Offset offset)
    {
        var (entity, number) = await source.Reader.EventsAfter(projection.Tag, offset)
            .FirstOrDefaultAsync(
                unread => projection.Handles(unread.Entity)
                    && !source.Settings.Projections.Exists(other => other.PersistenceId == unread.Entity),
                cancellationToken)
            .ConfigureAwait(false);
        if (entity is not null)
        {
            throw Failure(
                $"at offset {FormatOffset(offset)} it has not read event {number} of '{entity}' in the "
                + "source. Let it read the source to the end and store its offset, then run the import again");
        }
    }

    private async Task<bool> TryAppendAsync(object payload, long highest)
    {
        var data = _events.Write(new Persistent(payload, highest + 1, _id), application.Scheduler.Now.UtcTicks);
        var append = new AppendEvents([new EntityWrite(_id, Guid.NewGuid().ToString(), highest, [data])]);
        var appended = await _group.ApplyAsync<EventsAppended>(append, null, cancellationToken).ConfigureAwait(false);
        return appended.Results[0] switch
        {
            { Status: EntityWriteStatus.Stored } => true,
            { Status: EntityWriteStatus.Refused or EntityWriteStatus.Unknown } => false,
            var result => throw Failure($"its event {highest + 1} was not stored ({result.Status}). Check the event's size"),
        };
    }

    private async Task<bool> TryReplaceAsync(SnapshotWriter writer, object state, SnapshotHeader old, long revision)
    {
        var (serializer, manifest, bytes) = _snapshots.Write(state);
        var header = old with { Serializer = serializer, Manifest = manifest };
        return await writer.TrySaveAsync(header, bytes, revision).ConfigureAwait(false) is SnapshotsChanged;
    }

    private RaftPersistenceException Failure(string reason) => projection.Failure(reason);
}
