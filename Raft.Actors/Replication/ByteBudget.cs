namespace Raft.Actors.Replication;

/// <summary>Keeps a sender to a rate.</summary>
/// <param name="bytesPerSecond">The rate; 0: any.</param>
internal sealed class ByteBudget(long bytesPerSecond)
{
    // Timers are coarser than the time of one message, so a sender may be this far ahead.
    private static readonly TimeSpan Burst = TimeSpan.FromMilliseconds(50);

    private TimeSpan _paidUntil;

    /// <summary>The pause before the next message; null: none.</summary>
    public TimeSpan? PauseAt(TimeSpan now) => bytesPerSecond > 0 && _paidUntil - now > Burst ? _paidUntil - now - Burst : null;

    public void Spend(long bytes, TimeSpan now)
    {
        if (bytesPerSecond > 0)
        {
            _paidUntil = (_paidUntil > now ? _paidUntil : now) + TimeSpan.FromSeconds((double)bytes / bytesPerSecond);
        }
    }
}
