using System.Diagnostics;

namespace Raft.Fuzz.Running;

/// <summary>Limits the memory and the time that one input may cost.</summary>
internal static class CostLimit
{
    /// <summary>
    /// The bytes that any input may allocate regardless of its length: enough for an exception with its stack trace, and a
    /// few other objects.
    /// </summary>
    private const long BaseBytes = 256 * 1024;

    /// <summary>
    /// The additional bytes that may be allocated per input byte. One input byte can encode an object, so this covers that
    /// object and its share of the containing list.
    /// </summary>
    private const long PerByte = 256;

    private const int TimedRuns = 10;

    // About a hundred times the usual cost, so that only growth beyond the linear exceeds it.
    private static readonly TimeSpan BaseTime = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan TimePerByte = TimeSpan.FromMicroseconds(5);

    /// <summary>Runs a deserializer, and checks its cost against the length of the input.</summary>
    /// <exception cref="FuzzFindingException">The deserializer cost more than the input's length justifies.</exception>
    public static void Enforce(int length, string description, Action read)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        var elapsed = Measure(read);
        var allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        if (allocated > BaseBytes + (PerByte * length))
        {
            throw new FuzzFindingException($"an input of {length} bytes ({description}) allocated {allocated} bytes");
        }

        // The compiler, the collector and other processes delay a run, but only the input delays all of them.
        for (var run = 1; elapsed > BaseTime + (length * TimePerByte); run++)
        {
            if (run == TimedRuns)
            {
                throw new FuzzFindingException($"an input of {length} bytes ({description}) took {elapsed}");
            }

            elapsed = Measure(read);
        }
    }

    private static TimeSpan Measure(Action read)
    {
        var start = Stopwatch.GetTimestamp();
        read();
        return Stopwatch.GetElapsedTime(start);
    }
}
