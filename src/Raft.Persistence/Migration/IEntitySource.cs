using Akka.Persistence.Query;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Migration;

/// <summary>The journal and snapshot store that an import reads from.</summary>
internal interface IEntitySource
{
    /// <summary>The journal's plugin ID or group name, for messages.</summary>
    string Name { get; }

    /// <summary>The snapshot store's plugin ID; null if the source has no such plugin.</summary>
    string? SnapshotStore { get; }

    /// <summary>Whether concurrent requests slow the source down.</summary>
    bool IsSerial { get; }

    /// <summary>
    /// The number of an entity's previous writers whose later events the source's replay filter discards; 0 without a filter.
    /// </summary>
    int DiscardedWriters => 0;

    /// <summary>Lists each entity once. Unlike the methods below, it may be called before <see cref="StartAsync"/>.</summary>
    IAsyncEnumerable<string> Entities();

    /// <summary>Prepares the source for reading, and returns the <see cref="ImportRange"/> of its offsets.</summary>
    Task<long> StartAsync(CancellationToken cancellationToken);

    /// <summary>Returns the highest sequence number that an entity ever stored.</summary>
    Task<long> HighestAsync(string entity, CancellationToken cancellationToken);

    /// <summary>
    /// Returns the first page of events in a range of sequence numbers, with an exclusive lower and an inclusive upper bound;
    /// empty if all of them are deleted.
    /// </summary>
    Task<StoredEvent[]> ReadAsync(string entity, long after, long to, CancellationToken cancellationToken);

    /// <summary>Loads the latest snapshot up to a sequence number, as a single part; null if there is none.</summary>
    Task<(SnapshotHeader Header, byte[] Bytes)?> LoadAsync(string entity, long to, CancellationToken cancellationToken);

    /// <summary>Lists the current events with a tag (null for all events) after an offset of this source.</summary>
    IAsyncEnumerable<(string Entity, long Number)> EventsAfter(string? tag, Offset offset);

    /// <summary>Checks the target's copy of a payload. Throws if the application cannot deserialize it.</summary>
    bool IsValidCopy(int serializer, string manifest, ReadOnlyMemory<byte> original, ReadOnlyMemory<byte> copy);
}
