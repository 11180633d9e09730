using System.Text.Json;
using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;
using Raft.Benchmarks.Load;
using IDotNextStateMachine = DotNext.Net.Cluster.Consensus.Raft.StateMachine.IStateMachine;

namespace Raft.Benchmarks.Peers;

/// <summary>
/// DotNext's write-ahead log, changed to flush before a follower acknowledges entries, as Raft requires. By default, it
/// acknowledges first and flushes when the entries are committed.
/// </summary>
internal sealed class DotNextLog(string directory, IDotNextStateMachine stateMachine)
    : WriteAheadLog(Settings(directory), stateMachine), IAuditTrail<IRaftLogEntry>
{
    private const int ChunkBytes = 1024 * 1024;

    async ValueTask IAuditTrail<IRaftLogEntry>.AppendAsync<TEntry>(
        ILogEntryProducer<TEntry> entries, long startIndex, bool skipCommitted, CancellationToken token)
    {
        await AppendAsync(entries, startIndex, skipCommitted, token);
        await FlushAsync(token);
    }

    async ValueTask IAuditTrail<IRaftLogEntry>.AppendAsync<TEntry>(TEntry entry, long startIndex, CancellationToken token)
    {
        await AppendAsync(entry, startIndex, token);
        await FlushAsync(token);
    }

    /// <summary>
    /// Returns the fastest settings that flush every commit: private memory, writes that bypass the page cache, and chunks
    /// that hold a round of large commands. With the default chunk size of one page, 64 KiB commands make the group lose its
    /// leader.
    /// </summary>
    private static Options Settings(string directory) => new()
    {
        Location = Path.Combine(directory, "log"),
        ChunkSize = ChunkBytes,
        MemoryManagement = MemoryManagementStrategy.PrivateMemory,
        NoBuffering = true,
    };
}

/// <summary>A minimal state machine that counts commands.</summary>
internal sealed class DotNextCounter(bool readsRecords) : IDotNextStateMachine
{
    private long _count;

    public bool ReadsRecords => readsRecords;

    public long Count => Volatile.Read(ref _count);

    ISnapshot ISnapshotManager.Snapshot => null!;

    ValueTask ISnapshotManager.ReclaimGarbageAsync(long watermark, CancellationToken token) => ValueTask.CompletedTask;

    ValueTask<long> IDotNextStateMachine.ApplyAsync(LogEntry entry, CancellationToken token)
    {
        if (readsRecords && entry.TryGetPayload(out var payload) && !payload.IsEmpty && payload.FirstSpan[0] == '{')
        {
            var reader = new Utf8JsonReader(payload);
            _ = JsonSerializer.Deserialize<Booking>(ref reader);
        }

        Volatile.Write(ref _count, _count + 1);
        return ValueTask.FromResult(entry.Index);
    }
}
