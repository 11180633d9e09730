using Raft.Tables.Rows;

namespace Raft.Tables.Outbox;

/// <summary>
/// The outboxes of the slots that a leader serves, and the ordering keys in which something has changed. A frozen slot's messages
/// are not delivered here, because their removal could not be applied; they move with the slot.
/// </summary>
internal sealed class ServedOutboxes
{
    private readonly Dictionary<int, Served> _bySlot = [];
    private readonly Queue<OrderingKey> _changed = new();
    private long _refreshes;

    /// <summary>Follows the slots as they are now. Returns whether one has left, or was restored, paused or resumed.</summary>
    /// <param name="slots">The slots.</param>
    /// <param name="isFirst">Whether the leader has just begun to serve them.</param>
    public bool Refresh(IEnumerable<SlotOutbox> slots, bool isFirst)
    {
        var hasLostSlot = false;
        _refreshes++;
        foreach (var one in slots)
        {
            if (!_bySlot.TryGetValue(one.Slot, out var served) || served.Table != one.Table || served.IsPaused != one.IsPaused)
            {
                hasLostSlot |= served is not null;
                served = Watch(one, wasMovedHere: served?.WasMovedHere ?? !isFirst);
            }

            served.SeenAt = _refreshes;
        }

        foreach (var (slot, served) in _bySlot)
        {
            if (served.SeenAt != _refreshes)
            {
                hasLostSlot = true;
                served.Table.OnChanged = null;
                _bySlot.Remove(slot);
            }
        }

        return hasLostSlot;
    }

    public bool TryTakeChanged(out OrderingKey key) => _changed.TryDequeue(out key);

    public bool Serves(int slot) => _bySlot.ContainsKey(slot);

    public QueuedMessage? Find(OutboxId id) => _bySlot.GetValueOrDefault(id.Slot)?.Table.Find(id);

    /// <summary>Returns a key's messages in the order sent, or none if they must not be delivered here now.</summary>
    public IEnumerable<QueuedMessage> GetDeliverable(OrderingKey key) =>
        _bySlot.GetValueOrDefault(key.Slot) is { IsPaused: false } served ? served.Table.WithKey(key.Name) : [];

    /// <summary>
    /// Returns whether a slot was created or moved here while this server was leading. An unfinished attempt in such a slot was
    /// interrupted by the move, and not by a crash.
    /// </summary>
    public bool WasMovedHere(int slot) => _bySlot[slot].WasMovedHere;

    /// <summary>
    /// Returns whether a message was already in the outbox when this leader took over, so that an earlier leader may have crashed
    /// while delivering it.
    /// </summary>
    public bool IsInherited(OutboxId id) => !WasMovedHere(id.Slot) && id.Number <= _bySlot[id.Slot].InheritedUpTo;

    /// <exception cref="StateDamagedException">The row is damaged.</exception>
    public PendingMessage Read(OutboxId id) => _bySlot[id.Slot].Rows.Seek(MessageRows.MessageKey(id), SeekMode.At) is { } row
        ? MessageRows.ReadMessage(row, _bySlot[id.Slot].Rows)
        : throw new StateDamagedException("the row of an outbox message is missing");

    private Served Watch(SlotOutbox outbox, bool wasMovedHere)
    {
        var (slot, table, rows, isPaused, lastNumber) = outbox;
        table.OnChanged = key => _changed.Enqueue(new OrderingKey(slot, key));
        foreach (var head in table.Heads)
        {
            table.OnChanged(head.Key);
        }

        return _bySlot[slot] = new Served(rows, table, isPaused, wasMovedHere, lastNumber);
    }

    private sealed record Served(IRowReader Rows, OutboxTable Table, bool IsPaused, bool WasMovedHere, long InheritedUpTo)
    {
        public long SeenAt { get; set; }
    }
}
