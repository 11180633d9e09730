namespace Raft.Actors.Common.Dispatch;

/// <summary>Computes retry delays.</summary>
internal static class Backoff
{
    /// <summary>
    /// Returns a delay that doubles with each failure from the minimum to the maximum. Random jitter shortens it by up to
    /// 20%, so that callers that failed together do not retry together.
    /// </summary>
    public static TimeSpan Exponential(TimeSpan min, TimeSpan max, int failures, Random random)
    {
        var doublings = Math.Min(failures - 1, 30);
        var delay = Math.Pow(2, doublings) < max / min ? min * Math.Pow(2, doublings) : max;
        return delay * (1 - (random.NextDouble() / 5));
    }
}
