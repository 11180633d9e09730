using Raft.Actors.Storage.Log;
using Raft.Tables.Formats;
using Raft.Tables.Tables;

namespace Raft.Tables.Inspection;

/// <summary>An index in a group's log, and the last transaction that was applied up to it.</summary>
internal sealed record ChainPosition(string Group, long Index, TransactionId Head);

/// <summary>
/// Finds a row's changes in one page of the log, the newest first. The log also holds transactions that were committed, but
/// rejected instead of applied. To skip them, the scan starts at the last applied transaction, and goes from each transaction to
/// the one that it names as its predecessor.
/// </summary>
/// <param name="log">The log.</param>
/// <param name="start">The newest entry of the page.</param>
/// <param name="key">The row's key; null if the group has never had its table.</param>
/// <param name="page">Collects the changes.</param>
internal sealed class HistoryScan(LogView log, ChainPosition start, byte[]? key, PageBuilder page)
{
    private const int MaxEntries = 4096;
    private const int MaxBytes = 1024 * 1024;

    public LogView Log => log;

    public long LastIndex => Math.Min(start.Index, log.LastIndex);

    /// <summary>Returns the first index of the page; it is above <see cref="LastIndex"/> if that has been compacted.</summary>
    public long FindFirstIndex()
    {
        var first = LastIndex + 1;
        var bytes = 0L;
        while (first > log.FirstIndex && bytes < MaxBytes && LastIndex - first < MaxEntries)
        {
            first--;
            bytes += log.SlotAt(first).Size;
        }

        return first;
    }

    /// <summary>Returns the serialized result for the page's entries, which are in log order.</summary>
    public byte[] Run(IReadOnlyList<LogEntry> entries)
    {
        var head = start.Head;
        foreach (var entry in entries.Reverse())
        {
            if (head == TransactionId.OfEntry(entry.Index))
            {
                return End(entry, "it is complete since the group's start, or its last restore or recovery");
            }

            if (entry.Kind != EntryKind.Transaction || TransactionFormat.Decode(entry.Data) is not { } transaction
                || transaction.Id != head)
            {
                continue;
            }

            if (FindChange(entry, transaction) is { } change && !page.TryAdd(change))
            {
                return ContinueAt(entry.Index, head);
            }

            head = transaction.Predecessor;
        }

        var oldest = entries.Count > 0 ? entries[0] : null;
        return oldest?.Index > log.FirstIndex
            ? ContinueAt(oldest.Index - 1, head)
            : End(oldest, "earlier entries were compacted, but 'raftctl archive log' may have them");
    }

    private ChangeView? FindChange(LogEntry entry, TransactionRecord transaction)
    {
        var position = key is null ? -1 : Array.FindIndex(transaction.Writes, write => write.Key.Span.SequenceEqual(key));
        if (position < 0)
        {
            return null;
        }

        var written = transaction.Writes[position].Value;
        var value = written is null ? null : RowText.ValueOf(written.Value);
        int? version = written is null ? null : RowValue.Decode(written.Value).Version;
        var time = RowText.TimeOf(transaction.Timestamp);
        return new ChangeView(entry.Index, time, transaction.Name, value is null, value) { Version = version };
    }

    private byte[] ContinueAt(long index, TransactionId head) =>
        page.Write(DataFormat.Write(start with { Index = index, Head = head }));

    private byte[] End(LogEntry? oldest, string reason)
    {
        DateTimeOffset? since = oldest?.Timestamp > 0 ? RowText.TimeOf(oldest.Timestamp) : null;
        return page.Write(next: null, new LogReach(start.Group, oldest?.Index ?? LastIndex + 1, since, reason));
    }
}
