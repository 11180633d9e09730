namespace Raft.Collections.StateMachine;

/// <summary>The time by which a key expires. The numeric values are part of the snapshot's format.</summary>
internal enum ExpiryKind : byte
{
    /// <summary>Outages do not count: a renewal has set the time, or a write below the level of real time.</summary>
    LogTime = 0,

    /// <summary>Outages count.</summary>
    RealTime = 1,

    /// <summary>Written while the clocks disagreed. Until they agree, an outage counts as far as one record proves it.</summary>
    Undated = 2,
}

/// <summary>Relates a <see cref="KeyClock"/> to real time, by the real time at which its elapsed time was 0.</summary>
/// <param name="Outages">The milliseconds that have certainly passed, but that log time has left out.</param>
/// <param name="OfWrites">That start, as it was known when a key last got a time. No key ends early by its upper bound.</param>
/// <param name="Current">That start, as the log's last record of the clocks has it.</param>
internal sealed record ClockOrigin(long Outages, TimeBounds OfWrites, TimeBounds Current);

/// <summary>
/// The clocks by which keys expire (docs/internals/applying.md, Real time for keys). Both advance with log time, and
/// <see cref="Elapsed"/> also by the outages that the voters' clocks prove. Unlike log time, they are part of the state, so a
/// restore sets them back to the backup's, and the time since then is an outage.
/// </summary>
/// <param name="Now">The time without outages, in milliseconds.</param>
/// <param name="LogTime">The <see cref="Command.LogTime"/> at which it showed that time.</param>
internal readonly record struct KeyClock(long Now, long LogTime)
{
    // A write gives up this much of an outage that the clocks have not proved yet, which makes earlier keys that much late.
    private const long MaxForfeitMilliseconds = 5000;

    /// <summary>Null until the log has the voters' clocks, which takes <see cref="GroupLevel.RealTimeExpiry"/>.</summary>
    public ClockOrigin? Origin { get; init; }

    /// <summary>The time with outages, in milliseconds.</summary>
    public long Elapsed => Now + (Origin?.Outages ?? 0);

    /// <summary>The real time that has certainly been reached, in milliseconds since the Unix epoch; null if unknown.</summary>
    public long? RealTime => Origin?.Current.Earliest + Elapsed;

    public long TimeOf(ExpiryKind kind) => kind == ExpiryKind.RealTime ? Elapsed : Now;

    /// <summary>Returns the milliseconds that a key has left, which are negative once it is overdue.</summary>
    public long TimeLeftOf(ExpiringEntry entry) => entry.ExpiresAt - TimeOf(entry.Kind);

    /// <summary>Returns the real time by which a key has certainly ended; null if outages prolong its life.</summary>
    public long? DeadlineOf(KeyValueEntry entry) => (entry, Origin) switch
    {
        (ExpiringEntry { Kind: ExpiryKind.RealTime } dated, { } origin) =>
            Math.Min(origin.OfWrites.Latest, origin.Current.Latest) + dated.ExpiresAt,
        (ExpiringEntry { Kind: ExpiryKind.Undated } undated, { } origin) => origin.Current.Latest + Elapsed + TimeLeftOf(undated),
        _ => null,
    };

    public KeyClock AdvanceTo(long logTime) =>
        logTime > LogTime ? this with { Now = Now + logTime - LogTime, LogTime = logTime } : this;

    /// <summary>Counts the time from the state's last command to its backup, but not the jump to the epoch's log time.</summary>
    public KeyClock ContinueIn(Epoch epoch) => AdvanceTo(epoch.BackupLogTime ?? epoch.LogTime) with { LogTime = epoch.LogTime };

    /// <summary>Returns the part of an outage that certainly began after all writes.</summary>
    public long OutageSinceLastRecord(TimeBounds realTime) =>
        Math.Max(0, (realTime.Earliest - Elapsed - Origin?.Current.Latest) ?? 0);

    /// <summary>Adds the outage that a record of the voters' clocks proves.</summary>
    public KeyClock Compare(TimeBounds realTime)
    {
        var measured = realTime.Shift(-Elapsed);
        var (outages, ofWrites, _) = Origin ?? new(0, measured, measured);
        var outage = Math.Max(0, measured.Earliest - ofWrites.Latest);
        var current = measured.Shift(-outage);

        // Clocks that contradict the earlier ones have gone back, and may come forward again, which must not count as an outage.
        if (current.Latest >= ofWrites.Earliest && current.Latest < ofWrites.Latest)
        {
            ofWrites = ofWrites with { Latest = current.Latest };
        }

        return this with { Origin = new(outages + outage, ofWrites, current) };
    }

    /// <summary>
    /// Returns the clock by which a key can get a real time now. It is null while the voters' clocks leave open whether more of
    /// an outage has passed for the existing keys, because that outage must not count for a later key.
    /// </summary>
    public KeyClock? PrepareWrite(bool hasRealTimeKeys) => Origin switch
    {
        null => null,
        var origin when origin.OfWrites == origin.Current => this,
        var origin when hasRealTimeKeys && origin.Current.Latest - origin.OfWrites.Latest > MaxForfeitMilliseconds => null,
        var origin => this with { Origin = origin with { OfWrites = origin.Current } },
    };
}
