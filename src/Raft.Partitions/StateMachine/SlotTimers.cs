using Raft.Partitions.Messages;

namespace Raft.Partitions.StateMachine;

/// <summary>The timers of all slots that a partition serves, in the partition's log time.</summary>
internal sealed class SlotTimers(SlotRotation slots) : ITimerQueue
{
    public long? GetNextDue(long clockOffset)
    {
        long? first = null;
        foreach (var (number, slot) in slots.Filled())
        {
            if (ITimerQueue.Of(slot.Machine)?.GetNextDue(clockOffset - slot.TimeOffset) is not { } local)
            {
                continue;
            }

            // An application may use the largest number for "never".
            var due = long.CreateSaturating((Int128)local - slot.TimeOffset);
            if (!(first <= due) && slots.Serves(number))
            {
                first = due;
            }
        }

        return first;
    }

    public IEnumerable<Apply> GetDue(long logTime, long clockOffset) =>
        from filled in slots.Filled()
        from command in ITimerQueue.Of(filled.Slot.Machine)!
            .GetDue(logTime + filled.Slot.TimeOffset, clockOffset - filled.Slot.TimeOffset)
        where slots.Serves(filled.Number)
        select command with { Extensions = SlotEnvelope.Wrap(filled.Number, []) };
}
