namespace Raft.Actors.LogLines;

/// <summary>Keeps a log readable: a line that comes again and again is written once in a while.</summary>
internal sealed class RepeatedLines
{
    // Enough for every server of a group and a few strays; a flood of made-up senders shares the last place.
    private const int MaxRemembered = 64;

    private static readonly TimeSpan LogAgainAfter = TimeSpan.FromSeconds(30);

    private readonly Dictionary<(ServerId Sender, string Reason), TimeSpan> _logged = [];

    /// <summary>Whether something about a sender is worth a line in the log now.</summary>
    public bool ShouldLog(ServerId sender, string reason, TimeSpan now)
    {
        var key = (sender, reason);
        if (!_logged.ContainsKey(key) && _logged.Count >= MaxRemembered)
        {
            Forget(now);
            key = _logged.Count >= MaxRemembered ? (default, string.Empty) : key;
        }

        if (_logged.TryGetValue(key, out var last) && now - last < LogAgainAfter)
        {
            return false;
        }

        _logged[key] = now;
        return true;
    }

    /// <summary>What was logged so long ago that it would be logged again makes room.</summary>
    private void Forget(TimeSpan now)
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
