using Raft.Tables.Rows;

namespace Raft.Tables.Outbox;

/// <summary>The outbox of one slot.</summary>
/// <param name="Slot">The hash slot; 0 in an unpartitioned group.</param>
/// <param name="Table">The queue of its messages.</param>
/// <param name="Rows">The rows that hold them.</param>
/// <param name="IsPaused">Whether it waits for an operator.</param>
/// <param name="LastNumber">The slot's last transaction number.</param>
internal readonly record struct SlotOutbox(int Slot, OutboxTable Table, IRowReader Rows, bool IsPaused, long LastNumber);

/// <summary>The outboxes of the slots that a group serves.</summary>
internal interface IOutboxSlots
{
    IEnumerable<SlotOutbox> Outboxes { get; }

    /// <summary>Returns the extensions that direct a command to a slot.</summary>
    ReadOnlyMemory<byte> GetExtensions(int slot);
}
