namespace Raft.Actors.Storage.Snapshots;

/// <summary>
/// Decides when a snapshot is due because a restart would replay commands for too long. Each <c>applyTime</c> is the total time
/// that the state machine has spent applying commands since the node started.
/// </summary>
internal sealed class ReplayBudget
{
    // A state machine that is always busy would otherwise always be writing a snapshot.
    private const int PauseFactor = 4;

    // A snapshot at a stop competes with no requests, so it pays for a smaller saving.
    private const int StopDivisor = 10;

    private TimeSpan _coveredApplyTime;
    private TimeSpan _notBefore;

    /// <summary>The expected time to load a snapshot: how long the last one took to load or to write.</summary>
    public TimeSpan LoadTime { get; private set; }

    public void OnLoaded(TimeSpan applyTime, TimeSpan duration)
    {
        _coveredApplyTime = applyTime;
        LoadTime = duration;
    }

    public void OnTaken(TimeSpan applyTime, TimeSpan duration, TimeSpan now)
    {
        OnLoaded(applyTime, duration);
        _notBefore = now + (PauseFactor * duration);
    }

    public bool IsDue(TimeSpan applyTime, TimeSpan threshold, TimeSpan now) => now >= _notBefore && Exceeds(applyTime, threshold);

    public bool IsDueAtStop(TimeSpan applyTime, TimeSpan threshold) => Exceeds(applyTime, threshold / StopDivisor);

    private bool Exceeds(TimeSpan applyTime, TimeSpan threshold)
    {
        var replayTime = applyTime - _coveredApplyTime;
        return threshold > TimeSpan.Zero && replayTime >= threshold && replayTime > LoadTime;
    }
}
