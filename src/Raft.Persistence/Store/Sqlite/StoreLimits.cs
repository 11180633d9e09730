namespace Raft.Persistence.Store.Sqlite;

/// <summary>Thresholds, in bytes, for the store's deferred work. They never affect results; tests use small values.</summary>
/// <param name="RecentHeads">The size of the entity metadata cache above which it is flushed.</param>
/// <param name="Backlog">
/// The size of the events that a restart would have to read to rebuild that cache, above which it is flushed.
/// </param>
/// <param name="WriteAheadLog">The WAL size above which a checkpoint starts.</param>
/// <param name="Cleaning">The base amount of deleted rows that each commit cleans up.</param>
/// <param name="CleaningFactor">
/// The additional cleanup per commit, as a multiple of the size of its new events, so that cleanup keeps up with writes.
/// </param>
internal sealed record StoreLimits(
    long RecentHeads = 32 << 20,
    long Backlog = 256 << 20,
    long WriteAheadLog = 32 << 20,
    long Cleaning = 256 << 10,
    int CleaningFactor = 3);
