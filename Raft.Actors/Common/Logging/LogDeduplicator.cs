namespace Raft.Actors.Common.Logging;

/// <summary>Suppresses repeated log messages: each combination of sender and reason is logged once per 30 seconds.</summary>
internal sealed class LogDeduplicator
{
    // Enough for all servers of a group and a few unknown senders. A flood of spoofed senders shares one overflow key.
    private const int MaxKeys = 64;

    private static readonly TimeSpan LogAgainAfter = TimeSpan.FromSeconds(30);

    private readonly Dictionary<(ServerId Sender, string Reason), TimeSpan> _logged = [];

    /// <summary>Returns whether to log a message about a sender now.</summary>
    public bool ShouldLog(ServerId sender, string reason, TimeSpan now)
    {
        var key = (sender, reason);
        if (!_logged.ContainsKey(key) && _logged.Count >= MaxKeys)
        {
            RemoveExpired(now);
            key = _logged.Count >= MaxKeys ? (default, string.Empty) : key;
        }

        if (_logged.TryGetValue(key, out var last) && now - last < LogAgainAfter)
        {
            return false;
        }

        _logged[key] = now;
        return true;
    }

    /// <summary>Removes the keys whose suppression period has ended.</summary>
    private void RemoveExpired(TimeSpan now)
    {
        foreach (var (key, last) in _logged)
        {
            if (now - last >= LogAgainAfter)
            {
                _logged.Remove(key);
            }
        }
    }
}
