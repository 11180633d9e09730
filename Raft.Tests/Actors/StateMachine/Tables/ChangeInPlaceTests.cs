using Raft.Tests.Actors.StateMachine.Typed;

namespace Raft.Tests.Actors.StateMachine.Tables;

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

    private sealed record Price(int Cents);

    private sealed class Prices
    {
        public Price Standard { get; init; } = new(0);

        public Table<int, Price> Rows { get; } = new();
    }

    private sealed class Pricing : Scripted<Prices>;
}
