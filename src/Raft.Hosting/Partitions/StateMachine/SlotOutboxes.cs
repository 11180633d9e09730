using Raft.Partitions.Messages;

namespace Raft.Partitions.StateMachine;

/// <summary>
/// The outboxes of a partition's slots. A frozen slot's messages are not delivered here, because their removal could not be
/// applied; they move with the slot.
/// </summary>
internal sealed class SlotOutboxes(SlotRotation slots) : IOutboxQueue
{
    public OutboxLevel Level
    {
        get
        {
            var count = 0;
            var bytes = 0L;
            OutboxId? oldest = null;
            foreach (var (number, slot) in slots.Filled())
            {
                var level = OutboxOf(slot.Machine)!.Level;
                count += level.Count;
                bytes += level.Bytes;
                if (level.Oldest is { } first && (oldest is not { } other || IsOlder(first with { Slot = number }, other)))
                {
                    oldest = first with { Slot = number };
                }
            }

            return new OutboxLevel(count, bytes, oldest);
        }
    }

    public IEnumerable<IEnumerable<PendingMessage>> Sequences
    {
        get
        {
            foreach (var (number, slot) in slots.Filled())
            {
                var outbox = OutboxOf(slot.Machine)!;
                foreach (var sequence in outbox.Level.Count > 0 && slots.Serves(number) ? outbox.Sequences : [])
                {
                    yield return InSlot(sequence, number);
                }
            }
        }
    }

    public bool Contains(OutboxId id) => OutboxOf(slots.FindServed(id.Slot))?.Contains(id with { Slot = 0 }) == true;

    public IEnumerable<Apply> CreateRemovals(IEnumerable<OutboxId> ids) =>
        from ofSlot in ids.GroupBy(static id => id.Slot)
        from removal in OutboxOf(slots.FindServed(ofSlot.Key))?.CreateRemovals(ofSlot) ?? []
        select removal with { Extensions = SlotEnvelope.Wrap(ofSlot.Key, []) };

    private static bool IsOlder(OutboxId one, OutboxId other) =>
        (one.Timestamp, one.Slot).CompareTo((other.Timestamp, other.Slot)) < 0;

    private static IOutboxQueue? OutboxOf(IStateMachine? machine) => (machine as ITypedSource)?.Outbox;

    private static IEnumerable<PendingMessage> InSlot(IEnumerable<PendingMessage> messages, int slot) =>
        messages.Select(message => message with { Id = message.Id with { Slot = slot } });
}
