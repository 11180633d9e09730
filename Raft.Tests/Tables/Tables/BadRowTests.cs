using Raft.Tables.Tables;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Tables;

public sealed class BadRowTests
{
    [Theory]
    [InlineData(0, """{"Amount":2147483647}""")]
    [InlineData(1, """{"Amount":2147483647}""")]
    [InlineData(0, """{"Amount":[]}""")]
    [InlineData(1, """{"Amount":[]}""")]
    [InlineData(1, """{"Amount":1,"Unknown":1}""")]
    public void Row_that_cannot_be_read_or_converted_can_be_replaced_or_removed(int version, string json)
    {
        var prices = new Prices();
        var table = prices.Schema.Tables[0];
        var transaction = prices.Begin(new Transaction(prices.Rows.Store, new SchemaLevel(version, "test")));
        foreach (var key in new[] { 1, 2 })
        {
            prices.Data[key] = new Cents(100 * key);
            transaction.SaveTables();
            var rowKey = table.Keys.Encode(key, table.Prefix);
            var good = RowValue.Decode(transaction.Seek(rowKey, default)!.Value.Value);
            transaction.Put(rowKey, (good with { Version = 0, Json = System.Text.Encoding.UTF8.GetBytes(json) }).Encode());
        }

        prices.Data[1] = new Cents(500);
        prices.Data.Remove(2);
        transaction.SaveTables();

        Assert.Equal([new Cents(500)], prices.ByValue.Values);
    }

    private sealed record Euros(int Amount);

    private sealed record Cents(int Value);

    private sealed class Prices : Scripted<Table<int, Cents>>
    {
        public Prices()
        {
            ByValue = Index(static prices => prices, "by-value", static price => price.Value, unique: true);
            Migrate(
                static prices => prices,
                version: 1,
                up: static (Euros old) => new Cents(checked(100 * old.Amount)),
                down: static cents => new Euros(cents.Value / 100));
        }

        public TableIndex<int, int, Cents> ByValue { get; }
    }
}
