namespace Raft.Actors.StateMachine.Rows;

/// <summary>Reads rows as they will be after some writes that are not applied yet.</summary>
/// <param name="writes">The new rows, and tombstones for the deleted ones.</param>
/// <param name="below">The rows before the writes.</param>
internal sealed class RowOverlay(IRowReader writes, IRowReader below) : IRowReader
{
    public StoredRow? Seek(ReadOnlySpan<byte> key, SeekMode mode)
    {
        var written = writes.Seek(key, mode);
        if (mode == SeekMode.At)
        {
            return written is { IsTombstone: true } ? null : written ?? below.Seek(key, mode);
        }

        var onward = mode == SeekMode.Before ? SeekMode.Before : SeekMode.After;
        var stored = below.Seek(key, mode);
        while (written is { } write)
        {
            var order = stored?.KeySpan.SequenceCompareTo(write.KeySpan);
            var isStoredNearer = mode == SeekMode.Before ? order > 0 : order < 0;
            if (isStoredNearer)
            {
                break;
            }

            if (!write.IsTombstone)
            {
                return write;
            }

            if (order == 0)
            {
                stored = below.Seek(write.KeySpan, onward);
            }

            written = writes.Seek(write.KeySpan, onward);
        }

        return stored;
    }
}
