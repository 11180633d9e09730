namespace Raft.Actors.Node.Services.Health;

/// <summary>
/// Detects when a leader's followers become unresponsive and when they recover. Each transition is reported once.
/// </summary>
internal sealed class FollowerFailureDetector
{
    private readonly Dictionary<ServerId, Watched> _watched = [];

    /// <summary>Checks whether a follower's responsiveness has changed.</summary>
    /// <param name="follower">The follower to check.</param>
    /// <param name="contact">When the last message that it acknowledged was sent; null if it has acknowledged none.</param>
    /// <param name="now">The current time.</param>
    /// <param name="timeout">The time without contact after which it counts as unresponsive.</param>
    /// <returns>
    /// The time without contact if it has just become unresponsive, zero if it has just recovered, and otherwise null.
    /// </returns>
    public TimeSpan? Check(ServerId follower, TimeSpan? contact, TimeSpan now, TimeSpan timeout)
    {
        if (!_watched.TryGetValue(follower, out var watched))
        {
            _watched[follower] = watched = new Watched(now);
        }

        var silentFor = now - (contact ?? watched.Since);
        var isSilent = silentFor > timeout;
        if (isSilent == watched.IsSilent)
        {
            return null;
        }

        watched.IsSilent = isSilent;
        return isSilent ? silentFor : TimeSpan.Zero;
    }

    /// <summary>
    /// Stops tracking servers that are no longer followers. If one is added again, its timeout starts from then.
    /// </summary>
    public void Retain(Predicate<ServerId> isFollower)
    {
        foreach (var follower in _watched.Keys)
        {
            if (!isFollower(follower))
            {
                _watched.Remove(follower);
            }
        }
    }

    private sealed class Watched(TimeSpan since)
    {
        public TimeSpan Since => since;

        public bool IsSilent { get; set; }
    }
}
