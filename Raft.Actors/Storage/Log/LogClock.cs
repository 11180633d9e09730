namespace Raft.Actors.Storage.Log;

/// <summary>
/// The clock with which a leader timestamps its entries. It starts at the wall clock, but never below the last timestamp in
/// the log. It then advances with the monotonic clock, so that wall clock adjustments do not affect log time.
/// </summary>
/// <param name="wallClock">The wall clock time at the start of the term.</param>
/// <param name="lastTimestamp">The timestamp of the last log entry; 0 if there is none.</param>
/// <param name="startedAt">The monotonic clock's time at the start of the term.</param>
internal sealed class LogClock(DateTimeOffset wallClock, long lastTimestamp, TimeSpan startedAt)
{
    private readonly long _start = Math.Max(wallClock.ToUnixTimeMilliseconds(), lastTimestamp);

    /// <summary>Returns the timestamp for an entry appended now, in milliseconds since the Unix epoch.</summary>
    /// <param name="now">The monotonic clock's current time.</param>
    public long Stamp(TimeSpan now) => _start + (long)(now - startedAt).TotalMilliseconds;
}
