using Raft.Persistence.Store;

namespace Raft.Persistence.Transfer;

/// <summary>
/// The receiving side of a state transfer. It writes the blocks of an <see cref="OutgoingEvents"/> into the store's open
/// transaction, so a crash, or a dispose before completion, leaves the last commit intact.
/// </summary>
internal sealed class IncomingEvents(IEventStore store) : IStateMachineRestore
{
    private TransferBegin? _begin;
    private StateMark _localMark;
    private SnapshotMerge? _snapshots;
    private long _items;
    private bool _hasEnded;
    private bool _needsRollback;

    public void Add(ReadOnlyMemory<byte> block)
    {
        var reader = TransferFormat.Open(block);
        for (; reader.Remaining > 0; _items++)
        {
            ApplyItem(TransferFormat.Read(ref reader));
        }
    }

    public void Check()
    {
        if (!_hasEnded)
        {
            throw new InvalidDataException($"The entity state transfer ended prematurely after {_items} items.");
        }
    }

    public void Complete()
    {
        Check();
        store.Totals = _begin!.Totals;
        _needsRollback = false;
    }

    public void Dispose()
    {
        if (_needsRollback)
        {
            _needsRollback = false;
            store.Rollback();
        }
    }

    private void ApplyItem(object item)
    {
        if (_hasEnded || (_begin is null) != (item is TransferBegin) || (item is TransferEnd end && end.Items != _items))
        {
            throw new InvalidDataException($"Item {_items} of the entity state transfer is an unexpected {item.GetType().Name}.");
        }

        if (item is SnapshotRow snapshot)
        {
            _snapshots?.Merge(snapshot);
            return;
        }

        _snapshots?.End();
        _snapshots = null;
        switch (item)
        {
            case TransferBegin begin:
                Begin(begin);
                break;
            case EntityHead head:
                var before = head.Id <= store.Totals.Entities ? store.Rows.HeadOf(head.Name) : null;
                store.Put(before, head);
                _snapshots = head.Revision > (before?.Revision ?? 0) ? new SnapshotMerge(store, before, head) : null;
                break;
            case PartRow part when part.Stamp > _localMark.Stamp:
                store.Add(part);
                break;
            case EventRow row when row.Position > _localMark.Position:
                store.Add(row);
                break;
            case TransferEnd:
                _hasEnded = true;
                break;
            default:
                // This server has applied more log entries since it reported its progress to the sender, and already has the
                // row.
                break;
        }
    }

    private void Begin(TransferBegin begin)
    {
        _begin = begin;
        _needsRollback = true;
        if (begin.From == default)
        {
            store.Clear();
        }

        _localMark = StateMark.Of(store.Totals);
        if (!_localMark.IsAtLeast(begin.From) || !StateMark.Of(begin.Totals).IsAtLeast(_localMark))
        {
            throw new InvalidDataException(
                $"The state transfer covers the changes from {begin.From} to {StateMark.Of(begin.Totals)}, but the local "
                    + $"state is at {_localMark}.");
        }
    }
}
