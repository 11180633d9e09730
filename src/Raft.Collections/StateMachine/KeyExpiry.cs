using Raft.Actors.Protocol.Primitives;

namespace Raft.Collections.StateMachine;

/// <summary>
/// The clock by which keys expire. It advances with log time, so neither a wall clock nor time without a leader moves it. Unlike
/// log time, it is part of the state: a restore sets it back to the backup's, so that keys keep the time that they had left.
/// </summary>
/// <param name="Now">The clock's time, in milliseconds.</param>
/// <param name="LogTime">The <see cref="Command.LogTime"/> at which it showed that time.</param>
internal readonly record struct KeyClock(long Now, long LogTime)
{
    public KeyClock AdvanceTo(long logTime) => logTime > LogTime ? new(Now + logTime - LogTime, logTime) : this;

    /// <summary>Counts the time from the state's last command to its backup, but not the jump to the epoch's log time.</summary>
    public KeyClock ContinueIn(Epoch epoch) => new(AdvanceTo(epoch.BackupLogTime ?? epoch.LogTime).Now, epoch.LogTime);
}

/// <summary>
/// The keys that have a time to live, ordered by their expiry, and the timed command that deletes those that are overdue. The
/// command names no key. It deletes what is overdue when it is applied, so it cannot undo a renewal that came before it.
/// </summary>
internal sealed class KeyExpiry
{
    // Stored in the byte where a single command has its KeyValueCommandKind.
    private const byte Kind = 130;

    // Other requests wait while one command deletes its keys, and a watch must get all of them in one message.
    private const int MaxBatchBytes = 64 * 1024;
    private const int BatchBytesPerKey = 64;

    private static readonly Comparer<ExpiringEntry> ByExpiry = Comparer<ExpiringEntry>.Create(static (left, right) =>
        left.ExpiresAt == right.ExpiresAt ? KeyOrder.Instance.Compare(left, right) : left.ExpiresAt.CompareTo(right.ExpiresAt));

    private readonly SortedSet<ExpiringEntry> _entries = new(ByExpiry);
    private long _batches;

    public int Count => _entries.Count;

    public static bool IsCommand(ReadOnlySpan<byte> bytes) => KeyValueCommandCodec.Is(Kind, bytes);

    public void Add(ExpiringEntry entry) => _entries.Add(entry);

    public void Remove(ExpiringEntry entry) => _entries.Remove(entry);

    /// <summary>Returns the command that deletes the next key; null if no key has a time to live.</summary>
    public TimedCommand? FindNext(KeyClock clock)
    {
        if (_entries.Min is not { } first)
        {
            return null;
        }

        // The number is never read. It shows the leader that the previous batch has had an effect.
        var writer = new WireWriter(0);
        writer.Byte(KeyValueCommandCodec.FormatVersion);
        writer.Byte(Kind);
        writer.Index(_batches);
        return new TimedCommand(clock.LogTime + Math.Max(0, first.ExpiresAt + 1 - clock.Now), writer.ToArray());
    }

    /// <summary>Returns the next batch of overdue keys, which the caller must remove.</summary>
    public List<ExpiringEntry> SelectBatch(KeyClock clock)
    {
        _batches++;
        var batch = new List<ExpiringEntry>();
        var bytes = 0;
        foreach (var entry in _entries.TakeWhile(entry => entry.ExpiresAt < clock.Now))
        {
            bytes += entry.Key.Length + BatchBytesPerKey;
            if (batch.Count > 0 && bytes > MaxBatchBytes)
            {
                break;
            }

            batch.Add(entry);
        }

        return batch;
    }
}
