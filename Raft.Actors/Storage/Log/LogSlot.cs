namespace Raft.Actors.Storage.Log;

/// <summary>The part of a log entry that always stays in memory: 32 bytes.</summary>
internal struct LogSlot(LogEntry entry)
{
    private volatile LogEntry? _entry = entry;

    /// <summary>The entry; null once the node has evicted it, which other threads may see at any time.</summary>
    public readonly LogEntry? Entry => _entry;

    public long Term { get; } = entry.Term;

    public int Size { get; } = entry.Size;

    public EntryKind Kind { get; } = entry.Kind;

    /// <summary>The journal event that holds the entry; 0 until it is durable.</summary>
    public long SequenceNr { get; set; }

    /// <summary>
    /// Whether the entry comes from a client. The others are few and small, and the node reads them at any time.
    /// </summary>
    public readonly bool IsEvictable => Kind is EntryKind.Command or EntryKind.Transaction or EntryKind.RestoreBlock
        or EntryKind.Barrier or EntryKind.RegisterSession or EntryKind.KeepSessionAlive or EntryKind.CloseSession;

    public void Evict() => _entry = null;
}
