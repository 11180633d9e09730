using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Protocol.Stored;

namespace Raft.Actors.Node.Services.Clocks;

/// <summary>
/// Decides when the leader records the voters' clocks for an <see cref="IClockObserver"/>: at the start of its term, after its
/// process was paused, and whenever the clocks prove something new. In the first two cases, keys may have expired unnoticed, so
/// commands wait until that entry is appended, and reads until it is committed.
/// </summary>
internal sealed class ClockRecorder(NodeState state, StateMachineProxy machine)
{
    // A smaller change is not worth an entry. The recorded latest time allows for it.
    private const long ToleranceMilliseconds = 100;

    private static readonly TimeSpan MinPause = TimeSpan.FromMilliseconds(500);

    // Both are differences from the leader's timestamps, which follow its monotonic clock.
    private TimeBounds? _known;
    private TimeBounds _recorded;

    private bool _isOwed = true;
    private long _index;
    private TimeSpan _comparedAt = state.Now;

    /// <summary>Whether the log lacks the time, so that no command may be appended.</summary>
    public bool IsAwaited => IsNeeded && (_isOwed || WasPaused);

    /// <summary>Whether the committed entries have the time, so that reads may be served.</summary>
    public bool IsCommitted => !IsAwaited && state.CommitIndex >= _index;

    private bool IsNeeded => machine.Profile.ObservesClocks && state.Configuration.Level >= GroupLevel.RealTimeExpiry;

    // Each tick compares the clocks, so the next comparison is overdue, and ends the wait.
    private bool WasPaused => state.Now - _comparedAt > state.Settings.HeartbeatInterval + MinPause;

    /// <summary>Takes the bounds that recent heartbeats give; null if no majority has responded.</summary>
    public void OnCompared(TimeBounds? measured)
    {
        _isOwed |= WasPaused;
        _comparedAt = state.Now;
        if (measured is not var (earliest, latest))
        {
            return;
        }

        // What was proved holds until it is refuted, so a slow heartbeat or a lost voter does not widen the bounds.
        _known = _known is { } known && known.Earliest <= latest && earliest <= known.Latest
            ? new(Math.Max(earliest, known.Earliest), Math.Min(latest, known.Latest))
            : measured;
    }

    /// <summary>Returns whether the next entry should be a barrier that records the clocks.</summary>
    /// <param name="isTransferring">Whether a needless entry would leave the target of a leadership transfer behind.</param>
    public bool IsDue(bool isTransferring)
    {
        if (!IsNeeded || _known is not { } known)
        {
            return false;
        }

        var change = Math.Max(Math.Abs(known.Earliest - _recorded.Earliest), Math.Abs(known.Latest - _recorded.Latest));
        return _isOwed || (change > ToleranceMilliseconds && !isTransferring);
    }

    /// <summary>Returns the extensions of a barrier that is due, which the caller must append next.</summary>
    public ReadOnlyMemory<byte> Record()
    {
        _recorded = _known!.Value;
        _isOwed = false;
        _index = state.Log.LastIndex + 1;
        return Encode();
    }

    /// <summary>Returns the extensions of an entry that replaces the state with one whose time is that of its backup.</summary>
    public ReadOnlyMemory<byte> Encode() => IsNeeded && _known is { } known
        ? ClockFormat.Encode(known with { Latest = known.Latest + ToleranceMilliseconds })
        : default;
}
