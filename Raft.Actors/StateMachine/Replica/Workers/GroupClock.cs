namespace Raft.Actors.StateMachine.Replica.Workers;

/// <summary>
/// The bounds on the other voters' wall clocks. Each is an offset from the leader's monotonic clock, in milliseconds, and
/// is infinite if too few voters have responded.
/// </summary>
/// <param name="ReachedByOthers">The time that a majority has reached without this server.</param>
/// <param name="ReachedWithSelf">The time that a majority has reached if this server has.</param>
/// <param name="NotPassedByOthers">The time that a majority has not passed, without this server.</param>
/// <param name="ValidUntil">When the bounds are too old to prove that a time has come.</param>
internal sealed record ClockBounds(double ReachedByOthers, double ReachedWithSelf, double NotPassedByOthers, TimeSpan ValidUntil)
{
    public static readonly ClockBounds Unknown =
        new(double.NegativeInfinity, double.NegativeInfinity, double.PositiveInfinity, TimeSpan.MinValue);
}

/// <summary>The wall time at one moment, in milliseconds since the Unix epoch.</summary>
/// <param name="Now">This server's time, unless a majority contradicts it; then the majority's.</param>
/// <param name="Reached">The time that a majority of the voters' clocks has reached, and at most <paramref name="Now"/>.</param>
/// <param name="IsConfirmed">Whether that is known from recent heartbeats. Otherwise it is an estimate.</param>
internal readonly record struct WallTime(long Now, long Reached, bool IsConfirmed)
{
    /// <summary>Whether <see cref="Now"/> is the majority's time instead of this server's.</summary>
    public bool IsCorrected { get; init; }
}

/// <summary>
/// The wall clock of a group: this server's clock, checked against those of the other voters. Unlike the log's timestamps, it can
/// go back, so a clock that was ahead has no lasting effect once it is corrected. Only the node writes it, after each round of
/// heartbeats, and the state machine's threads read it.
/// </summary>
internal sealed class GroupClock
{
    private volatile ClockBounds _bounds = ClockBounds.Unknown;

    public void Set(ClockBounds bounds) => _bounds = bounds;

    public WallTime Read(ITimeProvider clock, TimeSpan maxSkew)
    {
        var bounds = _bounds;
        var monotonic = clock.HighResMonotonicClock;
        var own = clock.Now.ToUnixTimeMilliseconds();
        if (double.IsNegativeInfinity(bounds.ReachedWithSelf))
        {
            return new WallTime(own, own, IsConfirmed: false);
        }

        var elapsed = monotonic.TotalMilliseconds;
        var reached = (long)Math.Clamp(own, elapsed + bounds.ReachedByOthers, elapsed + bounds.ReachedWithSelf);
        var error = Math.Max(reached - own, own - (elapsed + bounds.NotPassedByOthers));
        var now = error > maxSkew.TotalMilliseconds ? reached : own;
        return new WallTime(now, Math.Min(reached, now), monotonic <= bounds.ValidUntil) { IsCorrected = now != own };
    }
}
