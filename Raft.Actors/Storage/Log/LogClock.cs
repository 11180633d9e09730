namespace Raft.Actors.Storage.Log;

/// <summary>
/// The clock with which a leader timestamps its entries. It starts at the wall clock, but never below the last timestamp in
/// the log. It then advances with the monotonic clock, so that wall clock adjustments do not affect log time.
/// </summary>
/// <remarks>
/// Replicas add nothing to log time at the first entry of a term. So that entry is dated back by the time that has passed since
/// the previous one, and the second entry adds that time.
/// </remarks>
/// <param name="wallClock">The wall clock time at the start of the term.</param>
/// <param name="lastTimestamp">The timestamp of the last log entry; 0 if there is none.</param>
/// <param name="startedAt">The monotonic clock's time at the start of the term.</param>
/// <param name="unrecorded">The time that has certainly passed since the last log entry, and that counts as log time.</param>
internal sealed class LogClock(DateTimeOffset wallClock, long lastTimestamp, TimeSpan startedAt, TimeSpan unrecorded = default)
{
    private readonly long _unrecorded = (long)unrecorded.TotalMilliseconds;

    /// <summary>The timestamp of the term's first entry, in milliseconds since the Unix epoch.</summary>
    public long First { get; } = Math.Max(wallClock.ToUnixTimeMilliseconds() - (long)unrecorded.TotalMilliseconds, lastTimestamp);

    /// <summary>Returns the timestamp for any later entry that is appended now.</summary>
    /// <param name="now">The monotonic clock's current time.</param>
    public long Stamp(TimeSpan now) => First + _unrecorded + (long)(now - startedAt).TotalMilliseconds;
}
