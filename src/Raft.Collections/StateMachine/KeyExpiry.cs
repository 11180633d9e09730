using Raft.Actors.Protocol.Primitives;

namespace Raft.Collections.StateMachine;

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

    private readonly ExpiryIndex _byLogTime = new();
    private readonly ExpiryIndex _byRealTime = new();
    private int _undatedCount;
    private long _batches;

    // The bytes of batches by which the deletions must outpace the writes. It only sets the pace, and is no part of the state.
    private long _debt;

    public int Count => _byLogTime.Entries.Count + _byRealTime.Entries.Count;

    public bool HasRealTimeKeys => _byRealTime.Entries.Count > 0;

    public static bool IsCommand(ReadOnlySpan<byte> bytes) => KeyValueCommandCodec.Is(Kind, bytes);

    public void Add(ExpiringEntry entry)
    {
        IndexOf(entry).Add(entry);
        _undatedCount += entry.Kind == ExpiryKind.Undated ? 1 : 0;
    }

    public void Remove(ExpiringEntry entry)
    {
        IndexOf(entry).Remove(entry);
        _undatedCount -= entry.Kind == ExpiryKind.Undated ? 1 : 0;
    }

    public List<ExpiringEntry> FindUndated() =>
        _undatedCount == 0 ? [] : [.. _byLogTime.Entries.Where(static entry => entry.Kind == ExpiryKind.Undated)];

    /// <summary>Records a new key. While others are overdue, the next commands delete twice as many as were added.</summary>
    public void OnWritten(ExpiringEntry entry, KeyClock clock)
    {
        if (TimeLeftOfFirst(clock) < 0)
        {
            _debt += 2 * BatchBytesOf(entry);
        }
    }

    /// <inheritdoc cref="ExpiryIndex.MeasureOverdue"/>
    public (long Keys, long Bytes) MeasureOverdue(KeyClock clock)
    {
        var byLogTime = _byLogTime.MeasureOverdue(clock.Now);
        var byRealTime = _byRealTime.MeasureOverdue(clock.Elapsed);
        return (byLogTime.Keys + byRealTime.Keys, byLogTime.Bytes + byRealTime.Bytes);
    }

    /// <summary>Returns at least the overdue keys that still existed at an earlier <see cref="KeyClock.Elapsed"/>.</summary>
    public IEnumerable<ExpiringEntry> FindOverdue(long since, KeyClock clock) =>
        _byLogTime.FindOverdue(since - clock.Elapsed + clock.Now, clock.Now)
            .Concat(_byRealTime.FindOverdue(since, clock.Elapsed));

    /// <summary>Returns the command that deletes the next key; null if no key has a time to live.</summary>
    public TimedCommand? FindNext(KeyClock clock)
    {
        if (Count == 0)
        {
            return null;
        }

        // The number is never read. It shows the leader that the previous batch has had an effect.
        var writer = new WireWriter(0);
        writer.Byte(KeyValueCommandCodec.FormatVersion);
        writer.Byte(Kind);
        writer.Index(_batches);
        var timeLeft = TimeLeftOfFirst(clock);
        return new TimedCommand(clock.LogTime + Math.Max(0, timeLeft + 1), writer.ToArray())
        {
            Repeats = timeLeft < 0 ? (int)Math.Min(int.MaxValue, 1 + (_debt / MaxBatchBytes)) : 1,
        };
    }

    /// <summary>Returns the next batch of overdue keys, which the caller must remove.</summary>
    public List<ExpiringEntry> SelectBatch(KeyClock clock)
    {
        _batches++;
        var batch = new List<ExpiringEntry>();
        var bytes = 0;
        ExpiryIndex[] indexes = [_byLogTime, _byRealTime];
        foreach (var entry in indexes.SelectMany(index => index.Entries.TakeWhile(entry => entry.IsOverdue(clock))))
        {
            bytes += BatchBytesOf(entry);
            if (batch.Count > 0 && bytes > MaxBatchBytes)
            {
                _debt = Math.Max(0, _debt - MaxBatchBytes);
                return batch;
            }

            batch.Add(entry);
        }

        _debt = 0;
        return batch;
    }

    private static int BatchBytesOf(ExpiringEntry entry) => entry.Key.Length + BatchBytesPerKey;

    private ExpiryIndex IndexOf(ExpiringEntry entry) => entry.Kind == ExpiryKind.RealTime ? _byRealTime : _byLogTime;

    private long TimeLeftOfFirst(KeyClock clock) =>
        Math.Min(_byLogTime.FirstExpiry - clock.Now, _byRealTime.FirstExpiry - clock.Elapsed);
}
