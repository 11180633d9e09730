using Raft.Actors.Protocol.Primitives;
using Raft.Persistence.Store;

namespace Raft.Persistence.Transfer;

/// <summary>
/// The sending side of a state transfer. It serializes, as blocks, the rows that a receiver with the given progress
/// (<see cref="StateMark"/>) is missing. For comparing replicas, it yields only the state's counters and hash.
/// </summary>
internal sealed class OutgoingEvents(EventView view, StateMark from) : ICanonicalSnapshot
{
    private const int BlockBytes = 60 * 1024;

    // A block ends after this many scanned rows even if none of them is sent, which bounds the duration of each call.
    private const int RowsPerBlock = 20_000;

    private const int HashTermsPerBlock = 256;

    public string Format => RowHash.Format;

    public IEnumerable<ReadOnlyMemory<byte>> CanonicalBlocks()
    {
        var hash = 0UL;
        var terms = 0L;
        foreach (var term in view.Rows.HashTerms())
        {
            hash += term;
            if (++terms % HashTermsPerBlock == 0)
            {
                // An empty block does not affect the hash, and lets the caller pause or cancel.
                yield return ReadOnlyMemory<byte>.Empty;
            }
        }

        yield return Canonical(view.Rows.Totals, hash);
    }

    public IEnumerable<ReadOnlyMemory<byte>> Blocks()
    {
        using var items = WithEndItem(Items(view.Rows)).GetEnumerator();
        while (items.MoveNext())
        {
            yield return NextBlock(items);
        }
    }

    public void Dispose() => view.Dispose();

    private static byte[] Canonical(Totals totals, ulong hash)
    {
        var writer = new WireWriter(0);
        TransferFormat.Write(ref writer, new TransferBegin(default, totals));
        writer.Hash(hash);
        return writer.ToArray();
    }

    private static byte[] NextBlock(IEnumerator<object?> items)
    {
        var writer = new WireWriter(BlockBytes);
        writer.Byte(TransferFormat.Version);
        var rows = 0;
        do
        {
            if (items.Current is { } item)
            {
                TransferFormat.Write(ref writer, item);
            }
        }
        while (writer.Length < BlockBytes && ++rows < RowsPerBlock && items.MoveNext());

        return writer.ToArray();
    }

    private static IEnumerable<object?> WithEndItem(IEnumerable<object?> items)
    {
        var count = 0L;
        foreach (var item in items)
        {
            count += item is null ? 0 : 1;
            yield return item;
        }

        yield return new TransferEnd(count);
    }

    /// <summary>Enumerates the items of the transfer, yielding null for each row that is scanned but not sent.</summary>
    private IEnumerable<object?> Items(IEventRows rows)
    {
        yield return new TransferBegin(from, rows.Totals);
        foreach (var head in rows.Heads(0))
        {
            yield return head.IsNewerThan(from.Position, from.Stamp) ? head : null;
            if (head.Revision > 0 && head.Changed > from.Stamp)
            {
                foreach (var snapshot in rows.Snapshots(head.Id, 0, long.MaxValue))
                {
                    yield return snapshot;
                }
            }
        }

        foreach (var part in rows.Parts(from.Stamp))
        {
            yield return part;
        }

        foreach (var (_, row) in rows.Events(null, from.Position))
        {
            yield return row;
        }
    }
}
