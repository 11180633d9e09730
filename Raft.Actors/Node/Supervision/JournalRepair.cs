using Raft.Actors.Node.Consensus.Membership;

namespace Raft.Actors.Node.Supervision;

/// <summary>
/// Decides when a server that cannot read its journal may set it aside and rejoin like a server that has lost its disk.
/// </summary>
/// <remarks>
/// The damaged journal may hold the only copy of an entry that is within reach. A leader has every committed entry, and steps
/// down without a quorum. This server responds to nothing, so a leader whose heartbeats keep arriving has a quorum without it.
/// </remarks>
/// <param name="settings">The server's settings.</param>
/// <param name="isOutvoted">Whether a consistency check has taken the replica's state out of service.</param>
internal sealed class JournalRepair(RaftSettings settings, bool isOutvoted)
{
    private const int HeartbeatTimeoutsToWait = 3;

    private string? _refusal;
    private long _term;
    private TimeSpan? _ledSince;
    private TimeSpan _lastHeartbeatAt;
    private bool _isRequested;

    /// <summary>Describes what the repair waits for.</summary>
    public string Status => (FindObstacle() ?? _refusal) is { } obstacle
        ? $"The server cannot repair itself: {obstacle}"
        : "The server repairs itself once the other voters have a leader with an intact state. If it is not a member of the "
            + "group, move its directory aside before you add it";

    /// <summary>Records a heartbeat, and returns whether to quarantine the journal now.</summary>
    public bool OnHeartbeat(Heartbeat heartbeat, TimeSpan now)
    {
        var header = heartbeat.Header;
        var isForThisServer = header.Group == settings.Group && header.To == settings.ServerId;
        if (!isForThisServer || heartbeat.IsLeaderUntrusted || _isRequested || FindObstacle() is not null)
        {
            return false;
        }

        // A leader that was paused sends heartbeats before it notices that it has lost its quorum.
        if (_ledSince is null || header.Term != _term || now - _lastHeartbeatAt > settings.HeartbeatTimeout)
        {
            _term = header.Term;
            _ledSince = now;
        }

        _lastHeartbeatAt = now;
        _isRequested = now - _ledSince >= HeartbeatTimeoutsToWait * settings.HeartbeatTimeout;
        return _isRequested;
    }

    /// <summary>Records why the journal was not quarantined. The wait for a leader starts again.</summary>
    public void OnRefused(string reason)
    {
        _refusal = reason;
        _isRequested = false;
        _ledSince = null;
    }

    private string? FindObstacle()
    {
        if (!settings.Membership.ReplaceLostJournals)
        {
            return "raft.membership.replace-lost-journals is off";
        }

        if (SingleServerBootstrap.FindCause(settings) is { } cause)
        {
            return $"{cause}, so it would bootstrap an empty group";
        }

        return isOutvoted ? "its state may have diverged too, which a new journal would forget" : null;
    }
}
