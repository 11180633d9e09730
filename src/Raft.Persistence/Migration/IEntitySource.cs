using Raft.Persistence.Messages;

namespace Raft.Persistence.Migration;

/// <summary>Where an import reads.</summary>
internal interface IEntitySource
{
    /// <summary>The highest number that an entity ever stored.</summary>
    Task<long> HighestAsync(string entity, CancellationToken cancellation);

    /// <summary>The first events above one number and up to another; none if all of them are deleted.</summary>
    Task<StoredEvent[]> ReadAsync(string entity, long after, long to, CancellationToken cancellation);

    /// <summary>The last snapshot up to a number, as one part.</summary>
    Task<(SnapshotHeader Header, byte[] Bytes)?> LoadAsync(string entity, long to, CancellationToken cancellation);
}
