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

    // The bytes of batches by which the deletions must outpace the writes. It only sets the pace, and is no part of the state.
    private long _debt;

    // The keys whose time ends before _measuredAt, so that each key is counted once.
    private long _measuredAt;
    private (long Keys, long Bytes) _overdue;

    public int Count => _entries.Count;

    public static bool IsCommand(ReadOnlySpan<byte> bytes) => KeyValueCommandCodec.Is(Kind, bytes);

    public void Add(ExpiringEntry entry)
    {
        _entries.Add(entry);
        CountIfMeasured(entry, 1);
    }

    public void Remove(ExpiringEntry entry)
    {
        _entries.Remove(entry);
        CountIfMeasured(entry, -1);
    }

    /// <summary>Records a new key. While others are overdue, the next commands delete twice as many as were added.</summary>
    public void OnWritten(ExpiringEntry entry, long now)
    {
        if (HasOverdue(now))
        {
            _debt += 2 * BatchBytesOf(entry);
        }
    }

    /// <summary>Returns the number of keys whose time has passed, and the size of their keys and values.</summary>
    public (long Keys, long Bytes) MeasureOverdue(long now)
    {
        if (!HasOverdue(now))
        {
            return default;
        }

        if (now < _measuredAt)
        {
            _measuredAt = 0;
            _overdue = default;
        }

        var since = _measuredAt;
        _measuredAt = now;
        foreach (var entry in FindOverdue(since, now))
        {
            CountIfMeasured(entry, 1);
        }

        return _overdue;
    }

    /// <summary>Returns the keys that still existed at one time of the clock, and are overdue at a later one.</summary>
    public IEnumerable<ExpiringEntry> FindOverdue(long since, long now) =>
        since < now ? _entries.GetViewBetween(new(default, default, 0, since), new(default, default, 0, now)) : [];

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
        return new TimedCommand(clock.LogTime + Math.Max(0, first.ExpiresAt + 1 - clock.Now), writer.ToArray())
        {
            Repeats = HasOverdue(clock.Now) ? (int)Math.Min(int.MaxValue, 1 + (_debt / MaxBatchBytes)) : 1,
        };
    }

    /// <summary>Returns the next batch of overdue keys, which the caller must remove.</summary>
    public List<ExpiringEntry> SelectBatch(KeyClock clock)
    {
        _batches++;
        var batch = new List<ExpiringEntry>();
        var bytes = 0;
        foreach (var entry in _entries.TakeWhile(entry => entry.IsOverdue(clock.Now)))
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

    private bool HasOverdue(long now) => _entries.Min is { } first && first.IsOverdue(now);

    private void CountIfMeasured(ExpiringEntry entry, int sign)
    {
        if (entry.IsOverdue(_measuredAt))
        {
            _overdue = (_overdue.Keys + sign, _overdue.Bytes + (sign * entry.Size));
        }
    }
}
