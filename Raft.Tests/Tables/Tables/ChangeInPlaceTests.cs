using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Tables;

public sealed class ChangeInPlaceTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Record_that_a_mapper_changes_is_saved_or_rolled_back(bool isRoot)
    {
        var group = new ScriptedGroup(1, static () => new Pricing());
        group.Do(static (Pricing pricing) => pricing.Data.Rows[1] = new Price(0));

        group.Do((Pricing pricing) => Map(pricing, 1));
        group.Fail((Pricing pricing) =>
        {
            Map(pricing, 2);
            throw new FormatException("on purpose");
        });

        Assert.Equal(1, group.Get((Pricing pricing) => PriceOf(pricing).Cents));

        Price PriceOf(Pricing pricing) => isRoot ? pricing.Data.Standard : pricing.Data.Rows[1];

        void Map(Pricing pricing, int cents) => typeof(Price).GetProperty(nameof(Price.Cents))!.SetValue(PriceOf(pricing), cents);
    }

    [Fact]
    public void Index_reads_do_not_revisit_the_records_of_a_bulk_command()
    {
        var calls = 0;
        var group = new ScriptedGroup(1, () => new IndexedPricing(() => calls++));

        group.Do(static (IndexedPricing pricing) =>
        {
            for (var cents = 0; cents < 200; cents++)
            {
                Assert.False(pricing.ByCents.Contains(cents));
                pricing.Data.Rows[cents] = new Price(cents);
            }
        });

        Assert.InRange(calls, 200, 2000);
    }

    private sealed record Price(int Cents);

    private sealed class Prices
    {
        public Price Standard { get; init; } = new(0);

        public Table<int, Price> Rows { get; } = new();
    }

    private sealed class Pricing : Scripted<Prices>;

    private sealed class IndexedPricing : Scripted<Prices>
    {
        public IndexedPricing(Action onCall) => ByCents = Index(static prices => prices.Rows, "by-cents", price =>
        {
            onCall();
            return price.Cents;
        });

        public TableIndex<int, int, Price> ByCents { get; }
    }
}
