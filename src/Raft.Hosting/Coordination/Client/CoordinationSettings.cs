using Raft.Actors.Settings;

namespace Raft.Coordination.Client;

/// <summary>How a process holds what it acquires.</summary>
public sealed record CoordinationSettings
{
    /// <summary>
    /// After a process has died, others get what it held when this time is over. It is also how long the process may be without
    /// the group and keep what it holds. At least a second; more than the group needs for an election.
    /// </summary>
    public TimeSpan TimeToLive { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// By how much the clocks of two machines may differ in speed, as a part of the time: 0.02 is 2 %. A holder gives up that
    /// much earlier than the group. At least 0, below 0.5.
    /// </summary>
    public double MaxClockDrift { get; init; } = 0.02;

    /// <summary>How often this process renews what it holds. More than 0, and at most half of <see cref="TimeToLive"/>; null:
    /// a third of it.</summary>
    public TimeSpan? RenewalInterval { get; init; }

    /// <summary>How long the group may take to answer, with the election of a leader if it has none. More than 0.</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Where this process is, such as its address in Akka; null: unknown. A process that comes back at its address can have at
    /// once what it held before, and others when its time is over. No two processes that live at one time may have the same.
    /// </summary>
    public string? Address { get; init; }

    /// <summary>How often somebody who waits looks whether it is its turn. More than 0.</summary>
    public TimeSpan PollInterval { get; init; } = TimeSpan.FromMilliseconds(100);

    internal TimeSpan RenewEvery => RenewalInterval ?? (TimeToLive / 3);

    /// <summary>
    /// How long a holder may count on what it holds, from when it sent the renewal that was confirmed last. It is two
    /// milliseconds less than the drift demands: the group counts whole ones, of the time to live and of the time that has
    /// passed.
    /// </summary>
    internal TimeSpan Usable => (TimeToLive * (1 - MaxClockDrift)) - TimeSpan.FromMilliseconds(2);

    /// <exception cref="RaftConfigurationException">A value is out of range.</exception>
    internal CoordinationSettings Validate()
    {
        Check(TimeToLive >= TimeSpan.FromSeconds(1), nameof(TimeToLive), TimeToLive, "use a second or more");
        Check(MaxClockDrift is >= 0 and < 0.5, nameof(MaxClockDrift), MaxClockDrift, "use 0 to 0.5");
        Check(RenewEvery > TimeSpan.Zero && RenewEvery <= TimeToLive / 2, nameof(RenewalInterval), RenewEvery,
            $"use more than 0, and at most half of {nameof(TimeToLive)} ({TimeToLive})");
        Check(RequestTimeout > TimeSpan.Zero, nameof(RequestTimeout), RequestTimeout, "use more than 0");
        Check(PollInterval > TimeSpan.Zero, nameof(PollInterval), PollInterval, "use more than 0");
        return this;

        static void Check(bool isRight, string name, object value, string advice)
        {
            if (!isRight)
            {
                throw new RaftConfigurationException($"{nameof(CoordinationSettings)}.{name} = {value}: {advice}");
            }
        }
    }
}
