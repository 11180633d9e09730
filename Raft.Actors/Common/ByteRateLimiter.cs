namespace Raft.Actors.Common;

/// <summary>Limits the rate at which a sender transmits bytes.</summary>
/// <param name="bytesPerSecond">The rate limit; 0 for unlimited.</param>
internal sealed class ByteRateLimiter(long bytesPerSecond)
{
    // Timer resolution is coarser than the time to send one message, so a sender may run this far ahead of its rate.
    private static readonly TimeSpan Burst = TimeSpan.FromMilliseconds(50);

    private TimeSpan _paidUntil;

    /// <summary>Returns how long to wait before sending the next message, or null if it may be sent now.</summary>
    public TimeSpan? GetDelay(TimeSpan now) => bytesPerSecond > 0 && _paidUntil - now > Burst ? _paidUntil - now - Burst : null;

    public void Consume(long bytes, TimeSpan now)
    {
        if (bytesPerSecond > 0)
        {
            _paidUntil = (_paidUntil > now ? _paidUntil : now) + TimeSpan.FromSeconds((double)bytes / bytesPerSecond);
        }
    }
}
