namespace Raft.Tables.Timers;

/// <summary>The timers of one slot.</summary>
/// <param name="Slot">The hash slot; 0 in an unpartitioned group.</param>
/// <param name="Timers">Its timers.</param>
/// <param name="TimeOffset">The slot's log time minus the group's.</param>
internal readonly record struct ServedTimers(int Slot, TimerTable Timers, long TimeOffset);

/// <summary>The timers of the slots that a group serves.</summary>
internal interface ITimerSlots
{
    IEnumerable<ServedTimers> Timers { get; }

    /// <summary>Returns the timers for a command's extensions; null if this group does not serve them.</summary>
    ServedTimers? FindTimers(ReadOnlySpan<byte> extensions);
}
