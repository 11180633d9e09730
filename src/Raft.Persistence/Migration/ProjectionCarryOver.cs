using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;
using Raft.Persistence.Query;

namespace Raft.Persistence.Migration;

/// <summary>
/// Replaces the source journal's offset in an imported projection. Implements <see cref="JournalImport.CarryOverAsync"/>.
/// </summary>
internal sealed class ProjectionCarryOver(
    ActorSystem application, StoredProjection projection, CancellationToken cancellationToken)
{
    private readonly string _id = projection.PersistenceId;
    private readonly EntityClient _group = RaftPersistence.Get(application).Groups.For(projection.PersistenceId);
    private readonly EntityPayloadSerializer _events =
        new(application, application.Settings.Config.GetConfig(RaftPersistence.JournalPlugin));
    private readonly EntityPayloadSerializer _snapshots =
        new(application, application.Settings.Config.GetConfig(RaftPersistence.SnapshotPlugin));

    public async Task<Offset> RunAsync(Offset end)
    {
        if (EpochOf(end) == 0)
        {
            throw Failure(
                $"the group had data before the import, so its offset {FormatOffset(end)} cannot be distinguished "
                    + "from an offset of the source. Set the projection's offset yourself, or import into a new group");
        }

        var state = await _group.ReadAsync<EntityState>(new ReadEntity(_id), null, cancellationToken).ConfigureAwait(false);
        var (payload, offset, snapshot) = await FindCheckpointAsync().ConfigureAwait(false);
        if (EpochOf(offset) == EpochOf(end))
        {
            return offset;
        }

        await RequireFullyReadAsync(offset).ConfigureAwait(false);
        var replacement = projection.WithOffset(payload, end);
        var storing = snapshot is null ? AppendAsync(replacement, state.Highest) : ReplaceAsync(replacement, snapshot);
        await storing.ConfigureAwait(false);
        return end;
    }

    private static long EpochOf(Offset offset) => OffsetEpoch.Of(offset switch
    {
        Sequence sequence => sequence.Value,
        RaftOffset partitions => partitions.Positions.Max(),
        _ => 0,
    });

    private static string FormatOffset(Offset offset) => offset is Sequence sequence ? $"{sequence.Value}" : $"{offset}";

    /// <summary>
    /// Finds the offset that the projection would recover: the last one in the events after its newest snapshot, or else the
    /// one in that snapshot.
    /// </summary>
    private async Task<Checkpoint> FindCheckpointAsync()
    {
        Checkpoint? newest = null;
        var from = 1L;
        var loading = new SnapshotClient(_group).LoadAsync(_id, SnapshotRange.All).WaitAsync(cancellationToken);
        if (await loading.ConfigureAwait(false) is var (header, bytes))
        {
            Consider(_snapshots.Read(header.Serializer, header.Manifest, bytes), header);
            from = header.Number + 1;
        }

        var pages = new PageReader(_group, NoLogger.Instance, isLive: false)
            .HistoryAsync(_id, from, long.MaxValue, cancellationToken);
        await foreach (var stored in pages.SelectMany(static page => page.AsEnumerable()).ConfigureAwait(false))
        {
            Consider(_events.Read(stored).Payload, null);
        }

        return newest ?? throw Failure(
            $"{nameof(projection.GetOffset)} found no offset in its newest snapshot or in later events. Check the persistence "
            + "id and the types. A projection that has stored no offset needs no carry-over");

        void Consider(object payload, SnapshotHeader? snapshot) =>
            newest = projection.GetOffset(payload) is { } offset ? new Checkpoint(payload, offset, snapshot) : newest;
    }

    /// <summary>
    /// Throws unless the projection has read the whole source. An import does not preserve the order between entities, so
    /// only the end of the source maps to an offset in the group.
    /// </summary>
    private async Task RequireFullyReadAsync(Offset offset)
    {
        using var materializer = ActorMaterializer.Create(application);
        var unread = await projection.SourceQuery(offset)
            .Where(envelope => envelope.PersistenceId != _id)
            .RunWith(Sink.FirstOrDefault<EventEnvelope>(), materializer)
            .WaitAsync(cancellationToken)
            .ConfigureAwait(false);
        if (unread is not null)
        {
            throw Failure(
                $"at offset {FormatOffset(offset)} it has not read event {unread.SequenceNr} of '{unread.PersistenceId}' in the "
                + "source. Let it read the source to the end and store its offset, then run the import again");
        }
    }

    private async Task AppendAsync(object payload, long highest)
    {
        var data = _events.Write(new Persistent(payload, highest + 1, _id), application.Scheduler.Now.UtcTicks);
        var append = new AppendEvents([new EntityWrite(_id, Guid.NewGuid().ToString(), highest, [data])]);
        var appended = await _group.ApplyAsync<EventsAppended>(append, null, cancellationToken).ConfigureAwait(false);
        if (appended.Results[0] is { Status: not EntityWriteStatus.Stored } result)
        {
            throw Failure(
                $"its event {highest + 1} was not stored ({result.Status}), and its highest sequence number is "
                + $"{result.Highest}. Stop the projection, check the event's size, and try again");
        }
    }

    private Task ReplaceAsync(object state, SnapshotHeader old)
    {
        var (serializer, manifest, bytes) = _snapshots.Write(state);
        return new SnapshotClient(_group)
            .SaveAsync(_id, old with { Serializer = serializer, Manifest = manifest }, bytes)
            .WaitAsync(cancellationToken);
    }

    private RaftPersistenceException Failure(string reason) => new($"Failed to carry projection '{_id}' over: {reason}.");

    private sealed record Checkpoint(object Payload, Offset Offset, SnapshotHeader? Snapshot);
}
