using System.Text;
using Raft.Tables.Formats;
using Raft.Tables.Inspection;
using Raft.Tables.Rows;
using Raft.Tables.Tables;
using Raft.Tables.Transactions;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Tables.Inspection;

public sealed class HistoryScanTests
{
    private static readonly byte[] Key = [.. RowKeys.Root];

    [Fact]
    public void Change_names_the_members_that_differ_from_the_previous_value()
    {
        var before = new ChangeView(1, default, "Order", false, new("""{"Total":5,"Status":0,"Note":"a"}"""));
        var after = before with { Value = new("""{"Total":5,"Status":1}""") };

        Assert.Equal(["Status: 0 -> 1", "Note: \"a\" -> null"], after.CompareWith(before).Changed!);
        Assert.Null(before.CompareWith(null).Changed);
    }

    [Fact]
    public void History_omits_rejected_and_unapplied_transactions_and_ends_at_a_restore()
    {
        // Entry 2 is a restore. A session has rejected 4, and thereby 5, and later 7. Entry 8 is not applied yet.
        var log = LogBuilder.LogOf();
        log.Append([
            Write(1, default), LogBuilder.Entry(2, 1), Write(3, TransactionId.OfEntry(2)), Write(4, new(1, 3)),
            Write(5, new(1, 4)), Write(6, new(1, 3)), Write(7, new(1, 6)), Write(8, new(1, 6))]);
        var scan = new HistoryScan(log.View, new("g", 7, new(1, 6)), Key, new PageBuilder(10, 10_000));

        var page = DataFormat.Read<DataPage<ChangeView>>(scan.Run(LogBuilder.AllOf(log.View)[..(int)scan.LastIndex]));

        Assert.Equal([("6", 6L), ("3", 3L)], page.Items.Select(static one => (one.Value!.Text, one.At.ToUnixTimeSeconds())));
        Assert.Equal(2, page.Reach!.Index);
        Assert.Null(page.Next);
    }

    private static LogEntry Write(long index, TransactionId predecessor)
    {
        var write = new RowWrite(Key, new RowValue(0, [], Encoding.UTF8.GetBytes($"{index}")).Encode());
        var record = new TransactionRecord(new(1, index), predecessor, "Set", [write], Evaluation.NoResult);
        var data = TransactionFormat.Encode(record with { Timestamp = 1000 * index });
        return LogBuilder.Entry(index, 1) with { Kind = EntryKind.Transaction, Data = data };
    }
}
