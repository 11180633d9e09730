namespace Raft.Actors.Replication;

/// <summary>
/// Decides when a follower is sent the commit index by itself. That is at once, unless entries have closely followed each of the
/// latest commits. The next ones will then carry it, and a message of its own would only take CPU time from them.
/// </summary>
/// <param name="timeout">How long the commit index waits for entries under steady load.</param>
internal sealed class CommitNotices(TimeSpan timeout)
{
    // A lock's acquisition and release, or a few writes in a row, are no steady load.
    private const int SteadyCommits = 8;

    private long _committed;
    private long _sent;
    private long _wanted;
    private int _closelyFollowed;

    // When the commit index first advanced after the last entries; null if it has not.
    private TimeSpan? _advancedAt;

    public bool IsUnsent => _sent < _committed;

    public void OnCommitted(long index, TimeSpan now)
    {
        if (index > _committed)
        {
            _committed = index;
            _advancedAt ??= now;
        }
    }

    /// <summary>Records that reads on the follower wait for an index.</summary>
    public void OnWanted(long index) => _wanted = index;

    public void OnSent(bool hasEntries, TimeSpan now)
    {
        _sent = _committed;
        if (hasEntries && _advancedAt is { } advancedAt)
        {
            _closelyFollowed = now - advancedAt < timeout ? Math.Min(_closelyFollowed + 1, SteadyCommits) : 0;
            _advancedAt = null;
        }
    }

    public bool IsDue(TimeSpan now) =>
        IsUnsent && (_closelyFollowed < SteadyCommits || _sent < _wanted || now - _advancedAt >= timeout);
}
