namespace Raft.Actors.Storage.Snapshots;

/// <summary>
/// Decides when a snapshot is due, based on the entries, bytes and time since the last one. Backs off after a failure.
/// </summary>
internal sealed class SnapshotPolicy(SnapshotSettings settings, TimeSpan minBackoff, TimeSpan maxBackoff)
{
    private const int PauseFactor = 2;

    private static readonly TimeSpan ShortestTick = TimeSpan.FromMilliseconds(10);

    private TimeSpan _checkedAt;
    private TimeSpan _takenAt;
    private TimeSpan _notBefore;
    private int _failures;

    /// <summary>The snapshot settings, which may be reloaded at any time.</summary>
    public SnapshotSettings Settings { get; set; } = settings;

    /// <summary>
    /// The interval at which to check whether a snapshot is due: a quarter of the shortest configured period, and at least 10
    /// ms.
    /// </summary>
    public TimeSpan Tick
    {
        get
        {
            var shortest = Settings.MaxAge > TimeSpan.Zero && Settings.MaxAge < Settings.Interval
                ? Settings.MaxAge
                : Settings.Interval;
            var tick = shortest / 4;
            return tick > ShortestTick ? tick : ShortestTick;
        }
    }

    /// <summary>The index of the last snapshot, or 0 if there is none.</summary>
    public long SnapshotIndex { get; private set; }

    /// <summary>The approximate size of the entries committed since the last snapshot, in bytes.</summary>
    public long BytesSinceSnapshot { get; private set; }

    /// <summary>Returns whether the backoff after a failed snapshot is still in effect.</summary>
    public bool IsBackingOff(TimeSpan now) => now < _notBefore;

    /// <summary>Initializes the policy at node startup with the index of the recovered snapshot.</summary>
    public void Initialize(long snapshotIndex, TimeSpan now)
    {
        SnapshotIndex = snapshotIndex;
        _checkedAt = now;
        _takenAt = now;
    }

    /// <summary>Records the size of newly committed entries.</summary>
    public void OnCommitted(long bytes) => BytesSinceSnapshot += bytes;

    /// <summary>
    /// Returns whether a snapshot is due. As in hashicorp/raft, the entry count is checked only every
    /// <see cref="SnapshotSettings.Interval"/>; otherwise a small state would be written many times per second under load.
    /// The byte threshold applies immediately, because it bounds memory and disk use.
    /// </summary>
    public bool IsDue(long lastApplied, TimeSpan now, long lastSnapshotBytes = 0, TimeSpan lastDuration = default)
    {
        var entries = lastApplied - SnapshotIndex;
        if (entries <= 0 || IsBackingOff(now))
        {
            return false;
        }

        // A large state is not rewritten for a little log (dissertation, section 5.1.2). A bulk load writes a quarter of it
        // about as fast as a snapshot is taken, so it waits for half: snapshots would otherwise run without a pause.
        var divisor = now - _takenAt < PauseFactor * lastDuration ? 2 : 4;
        var proportional = Math.Min(lastSnapshotBytes / divisor, Settings.EffectiveMaxLogBytes / 2);
        if (BytesSinceSnapshot >= Math.Max(Settings.ThresholdBytes, proportional) || IsTooOld(now))
        {
            return true;
        }

        if (now - _checkedAt < Settings.Interval)
        {
            return false;
        }

        _checkedAt = now;
        return entries >= Settings.ThresholdEntries
            && (proportional <= Settings.ThresholdBytes || BytesSinceSnapshot >= proportional / 8);
    }

    /// <summary>
    /// Returns whether a snapshot is due while a state arrives through the log. It would repeat all that has arrived so far, and
    /// be obsolete soon, so it waits for half of the log's limit.
    /// </summary>
    /// <param name="now">The current time.</param>
    /// <param name="exemptBytes">The bytes in the log that do not count toward its limit.</param>
    public bool IsDueWhileStaging(TimeSpan now, long exemptBytes) =>
        !IsBackingOff(now) && (BytesSinceSnapshot - exemptBytes >= Settings.EffectiveMaxLogBytes / 2 || IsTooOld(now));

    /// <summary>Records a completed snapshot and resets the backoff.</summary>
    /// <param name="index">The snapshot's index.</param>
    /// <param name="bytesSince">The size of the later entries that were committed while the snapshot was written.</param>
    /// <param name="now">The current time.</param>
    public void OnSnapshotTaken(long index, long bytesSince, TimeSpan now)
    {
        SnapshotIndex = index;
        BytesSinceSnapshot = bytesSince;
        _takenAt = now;
        _checkedAt = now;
        _failures = 0;
        _notBefore = TimeSpan.Zero;
    }

    /// <summary>Records a failed snapshot, and delays the next attempt with exponential backoff.</summary>
    public void OnSnapshotFailed(TimeSpan now)
    {
        var pause = minBackoff.Ticks << Math.Min(_failures++, 20);
        _notBefore = now + (pause > 0 && pause < maxBackoff.Ticks ? TimeSpan.FromTicks(pause) : maxBackoff);
    }

    private bool IsTooOld(TimeSpan now) => Settings.MaxAge > TimeSpan.Zero && now - _takenAt >= Settings.MaxAge;
}
