using Raft.Tables.Rows;

namespace Raft.Tables.Outbox;

/// <summary>The outbox in the applied rows.</summary>
/// <param name="Table">The queue of its messages. A restore replaces it.</param>
/// <param name="Rows">The rows that hold them.</param>
/// <param name="IsPaused">Whether it waits for an operator.</param>
/// <param name="LastNumber">The last transaction number.</param>
internal readonly record struct AppliedOutbox(OutboxTable Table, IRowReader Rows, bool IsPaused, long LastNumber);

/// <summary>The outbox that a leader serves, and the ordering keys in which something has changed.</summary>
internal sealed class ServedOutbox
{
    private readonly Queue<string> _changed = new();

    // The outbox as it was when this leader began to watch it; null while this server does not lead.
    private AppliedOutbox? _watched;

    public bool IsServed => _watched is not null;

    /// <summary>Follows the outbox as it is now. Returns whether it was restored, paused or resumed.</summary>
    public bool Refresh(AppliedOutbox outbox)
    {
        if (_watched is { } watched && watched.Table == outbox.Table && watched.IsPaused == outbox.IsPaused)
        {
            return false;
        }

        var wasServed = IsServed;
        _watched = outbox;
        outbox.Table.OnChanged = _changed.Enqueue;
        foreach (var head in outbox.Table.Heads)
        {
            _changed.Enqueue(head.Key);
        }

        return wasServed;
    }

    /// <summary>Stops following the outbox, which then appears to be empty.</summary>
    public void Stop()
    {
        if (_watched is { } watched)
        {
            watched.Table.OnChanged = null;
            _watched = null;
        }
    }

    public string? TakeChanged() => _changed.TryDequeue(out var key) ? key : null;

    public QueuedMessage? Find(OutboxId id) => _watched?.Table.Find(id);

    /// <summary>Returns a key's messages in the order sent, or none if they must not be delivered here now.</summary>
    public IEnumerable<QueuedMessage> GetDeliverable(string key) =>
        _watched is { IsPaused: false } watched ? watched.Table.WithKey(key) : [];

    /// <summary>
    /// Returns whether a message was already in the outbox when this leader took over, so that an earlier leader may have crashed
    /// while delivering it.
    /// </summary>
    public bool IsInherited(OutboxId id) => id.Number <= _watched!.Value.LastNumber;

    /// <exception cref="StateDamagedException">The row is damaged.</exception>
    public PendingMessage Read(OutboxId id)
    {
        var rows = _watched!.Value.Rows;
        return rows.Seek(MessageRows.MessageKey(id), SeekMode.At) is { } row
            ? MessageRows.ReadMessage(row, rows)
            : throw new StateDamagedException("the row of an outbox message is missing");
    }
}
