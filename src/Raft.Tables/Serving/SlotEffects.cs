using Raft.Tables.Outbox;
using Raft.Tables.Timers;
using Raft.Tables.Transactions;

namespace Raft.Tables.Serving;

/// <summary>Shows the timers and the outbox only their own part of each slot's state.</summary>
internal sealed class SlotEffects(ITypedSlots slots) : ITimerSlots, IOutboxSlots
{
    public IEnumerable<ServedTimers> Timers => slots.Targets.Select(TimersOf);

    public IEnumerable<SlotOutbox> Outboxes => slots.Targets.Select(OutboxOf);

    public ServedTimers? FindTimers(ReadOnlySpan<byte> extensions) =>
        slots.FindTarget(extensions) is { } one ? TimersOf(one) : null;

    public ReadOnlyMemory<byte> GetExtensions(int slot) => slots.GetExtensions(slot);

    private static ServedTimers TimersOf(TransactionTarget one) => new(one.Slot, one.Machine.Rows.Timers, one.TimeOffset);

    private static SlotOutbox OutboxOf(TransactionTarget one)
    {
        var rows = one.Machine.Rows;
        var isPaused = rows.Control.Paused.HasFlag(EffectKinds.Outbox);
        return new SlotOutbox(one.Slot, rows.Outbox, rows.Store, isPaused, rows.Header.LastNumber);
    }
}
