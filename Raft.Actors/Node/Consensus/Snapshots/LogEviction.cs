using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Replication;
using Raft.Actors.Storage.Log;

namespace Raft.Actors.Node.Consensus.Snapshots;

/// <summary>Keeps only the tail of a node's log in memory, within the cache that all groups of the process share.</summary>
internal sealed class LogEviction(NodeState state, StateMachineProxy machine, LogCache cache)
{
    // Entries that nobody waits for may use this part of a group's share. A new leader sends them without a read.
    private const int IdleDivisor = 256;

    // Entries that only the archiver waits for may use this part. During an outage of its store, more would be of no use.
    private const int ArchiveDivisor = 8;

    private long _reportedBytes;

    public void Start() => cache.AddLogs(1);

    public void Stop()
    {
        cache.AddLogs(-1);
        Report(0);
    }

    /// <param name="followers">This server's followers; empty if it is not the leader.</param>
    /// <param name="archived">The index after which this server has yet to archive the entries; null if it archives none.</param>
    public void EvictIfDue(ImmutableArray<FollowerActors> followers, long? archived)
    {
        var limit = state.Settings.Journal.CacheBytes;
        var share = limit / Math.Max(1, cache.Logs);
        var needed = machine.LastApplied;
        foreach (var follower in followers)
        {
            needed = Math.Min(needed, follower.Progress?.MatchIndex ?? 0);
        }

        state.Log.Evict(Math.Min(needed, archived ?? needed), share / IdleDivisor);
        state.Log.Evict(needed, share / ArchiveDivisor);

        // A busy group may use what the others leave free.
        var free = limit - (cache.Bytes - _reportedBytes);
        state.Log.Evict(long.MaxValue, Math.Max(share, free));
        Report(state.Log.CachedBytes);
    }

    private void Report(long bytes)
    {
        if (bytes != _reportedBytes)
        {
            cache.AddBytes(bytes - _reportedBytes);
            _reportedBytes = bytes;
            state.Metrics.LogCacheBytes = bytes;
        }
    }
}
