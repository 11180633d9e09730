namespace Raft.Persistence.Store.Sqlite;

/// <summary>When a store does the work that it puts off, in bytes. No answer depends on them; tests make them small.</summary>
/// <param name="RecentHeads">The memory of the heads that are ahead of their rows.</param>
/// <param name="Backlog">The weight of the events that a start reads.</param>
/// <param name="WriteAheadLog">The length at which SQLite's log is copied into the database.</param>
/// <param name="Cleaning">The weight that each commit cleans at least, and ...</param>
/// <param name="CleaningFactor">... how many times the weight of its new events beside that, to keep up.</param>
internal sealed record StoreLimits(
    long RecentHeads = 32 << 20,
    long Backlog = 256 << 20,
    long WriteAheadLog = 32 << 20,
    long Cleaning = 256 << 10,
    int CleaningFactor = 3);
