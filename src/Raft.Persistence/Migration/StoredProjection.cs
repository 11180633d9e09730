using Akka.Actor;
using Akka.Event;
using Akka.Persistence.Query;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;
using Raft.Persistence.Query;

namespace Raft.Persistence.Migration;

/// <summary>A projection that is a persistent actor. See <see cref="ImportSource.WithProjection"/>.</summary>
internal sealed record StoredProjection(
    string PersistenceId, Func<object, Offset?> GetOffset, Func<object, Offset, object> WithOffset)
{
    public string? Tag { get; init; }

    public Func<string, bool> Handles { get; init; } = static _ => true;

    public static StoredProjection Of<T>(string persistenceId, Func<T, Offset?> getOffset, Func<T, Offset, T> withOffset)
        where T : notnull
    {
        ArgumentException.ThrowIfNullOrEmpty(persistenceId);
        ArgumentNullException.ThrowIfNull(getOffset);
        ArgumentNullException.ThrowIfNull(withOffset);
        return new(
            persistenceId,
            stored => stored is T checkpoint ? getOffset(checkpoint) : null,
            (stored, offset) => withOffset((T)stored, offset));
    }

    public static string FormatOffset(Offset offset) => offset is Sequence sequence ? $"{sequence.Value}" : $"{offset}";

    /// <summary>
    /// Finds the offset that the projection would recover from the group: the last one in the events after its newest snapshot,
    /// or else the one in that snapshot.
    /// </summary>
    public async Task<StoredOffset> FindOffsetAsync(ActorSystem application, CancellationToken cancellationToken)
    {
        var group = RaftPersistence.Get(application).Group;
        var payloads = new EntityPayloadSerializer(application);
        StoredOffset? newest = null;
        var from = 1L;
        var loading = new SnapshotClient(group).LoadAsync(PersistenceId, SnapshotRange.All).WaitAsync(cancellationToken);
        if (await loading.ConfigureAwait(false) is var (header, bytes))
        {
            Consider(payloads.Read(header.Serializer, header.Manifest, bytes), header);
            from = header.Number + 1;
        }

        var pages = new PageReader(group, NoLogger.Instance, isLive: false)
            .HistoryAsync(PersistenceId, from, long.MaxValue, cancellationToken);
        await foreach (var stored in pages.SelectMany(static page => page.AsEnumerable()).ConfigureAwait(false))
        {
            Consider(payloads.Read(stored).Payload, null);
        }

        return newest ?? throw Failure(
            "getOffset found no offset in its newest snapshot or in later events. Check the persistence "
            + "id and the types. A projection that has stored no offset needs no carry-over");

        void Consider(object payload, SnapshotHeader? snapshot) =>
            newest = GetOffset(payload) is { } offset ? new StoredOffset(payload, offset, snapshot) : newest;
    }

    /// <summary>Returns an event or snapshot like the given one, with another offset.</summary>
    public object Replace(object payload, Offset offset)
    {
        var replacement = WithOffset(payload, offset);
        return GetOffset(replacement) is { } stored && FormatOffset(stored) == FormatOffset(offset)
            ? replacement
            : throw Failure($"getOffset does not return {FormatOffset(offset)} for the result of withOffset. Fix one of them");
    }

    public RaftPersistenceException Failure(string reason) =>
        new($"Failed to carry projection '{PersistenceId}' over: {reason}.");
}

/// <summary>A projection's offset, the payload that holds it, and that payload's header if it is a snapshot.</summary>
internal sealed record StoredOffset(object Payload, Offset Offset, SnapshotHeader? Snapshot);
