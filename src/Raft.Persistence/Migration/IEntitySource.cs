using Raft.Persistence.Messages;

namespace Raft.Persistence.Migration;

/// <summary>The journal and snapshot store that an import reads from.</summary>
internal interface IEntitySource
{
    /// <summary>Returns the highest sequence number that an entity ever stored.</summary>
    Task<long> HighestAsync(string entity, CancellationToken cancellationToken);

    /// <summary>
    /// Returns the first page of events in a range of sequence numbers, with an exclusive lower and an inclusive upper bound;
    /// empty if all of them are deleted.
    /// </summary>
    Task<StoredEvent[]> ReadAsync(string entity, long after, long to, CancellationToken cancellationToken);

    /// <summary>Loads the latest snapshot up to a sequence number, as a single part; null if there is none.</summary>
    Task<(SnapshotHeader Header, byte[] Bytes)?> LoadAsync(string entity, long to, CancellationToken cancellationToken);
}
