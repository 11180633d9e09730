namespace Raft.Actors.Node.Services.Clocks;

/// <summary>Decides a leader's <see cref="LogEntry.ClockOffset"/> from the bounds that the voters' clocks give it.</summary>
/// <remarks>
/// Every entry carries its offset, which needs no state. A marker in the log at each change would have to be carried through
/// snapshots.
/// </remarks>
internal static class RealTimeEstimate
{
    // A change makes the real time of the entries jump, so the noise of a measurement must not cause one.
    private const double NoiseMilliseconds = 100;

    // Wider bounds come from clocks that disagree without a majority, such as those of the last two running servers.
    private const double MaxUncertaintyMilliseconds = 1000;

    /// <summary>Returns the new offset, in milliseconds like all arguments; null if it is unknown.</summary>
    /// <param name="current">The offset so far. Timestamps follow the monotonic clock, so it holds until it is refuted.</param>
    /// <param name="lowest">The lowest offset that the clocks allow.</param>
    /// <param name="highest">The highest offset that they allow.</param>
    /// <param name="own">The offset by the leader's own clock, which is read more exactly than the others.</param>
    public static long? Update(long? current, double lowest, double highest, double own)
    {
        if (current >= lowest - NoiseMilliseconds && current <= highest + NoiseMilliseconds)
        {
            return current;
        }

        if (highest - lowest > MaxUncertaintyMilliseconds)
        {
            return null;
        }

        return (long)Math.Floor(Math.Max(lowest, Math.Min(own, highest)));
    }
}
