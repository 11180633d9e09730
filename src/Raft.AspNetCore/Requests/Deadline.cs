using System.Diagnostics;

namespace Raft.AspNetCore.Requests;

/// <summary>The point in time by which a request must complete.</summary>
internal readonly struct Deadline
{
    private readonly long _start;
    private readonly TimeSpan _timeout;

    private Deadline(long start, TimeSpan timeout)
    {
        _start = start;
        _timeout = timeout;
    }

    /// <summary>The remaining time; never negative.</summary>
    public TimeSpan Remaining
    {
        get
        {
            var left = _timeout - Stopwatch.GetElapsedTime(_start);
            return left > TimeSpan.Zero ? left : TimeSpan.Zero;
        }
    }

    public static Deadline After(TimeSpan timeout) => new(Stopwatch.GetTimestamp(), timeout);

    /// <summary>Returns the earlier of this deadline and one that expires after a timeout from now.</summary>
    public Deadline AtMost(TimeSpan timeout) => timeout < Remaining ? After(timeout) : this;
}
