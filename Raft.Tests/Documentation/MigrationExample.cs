using Raft.TestKit;

namespace Raft.Tests.Documentation;

/// <summary>The migration that docs/guide/releases.md shows.</summary>
public sealed class MigrationExample
{
    public sealed record SetPrice(string Item, decimal Amount, string Currency) : IRaftCommand;

    public sealed record GetPrice(string Item) : IRaftQuery<Money>;

    [Fact]
    public void Prices_from_before_during_and_after_the_deploy_are_kept()
    {
        Func<TypedStateMachine> release = () => new Earlier.PriceList();
        var group = new RaftTestGroup(3, () => release());
        group.Apply(new SetPrice("tea", 3, "EUR"));

        // The first leader stays down on the earlier release, so the migration cannot begin.
        var last = group.Leader;
        group.Kill(last);
        release = () => new PriceList();
        foreach (var server in group.Servers.Where(server => server != last))
        {
            group.Restart(server);
        }

        group.Apply(new SetPrice("milk", 1, "EUR"));
        Assert.Equal(new Money(3, "EUR"), group.Read(new GetPrice("tea")));

        group.Start(last);
        group.Advance(TimeSpan.FromSeconds(30));
        group.Apply(new SetPrice("corn", 2, "USD"));

        Assert.Equal(new Money(3, "EUR"), group.Read(new GetPrice("tea")));
        Assert.Equal(new Money(1, "EUR"), group.Read(new GetPrice("milk")));
        Assert.Equal(new Money(2, "USD"), group.Read(new GetPrice("corn")));
    }

    // docs/guide/releases.md: migration
    public sealed record ProductV0(decimal Price);

    public sealed record Product(Money Price);

    public sealed record Money(decimal Amount, string Currency);

    public sealed class PriceList : TypedStateMachine<Table<string, Product>>
    {
        public PriceList()
        {
            Migrate(
                products => products,
                version: 1,
                up: (ProductV0 old) => new Product(new Money(old.Price, "EUR")),
                down: (Product product) => new ProductV0(product.Price.Amount));
            Command<SetPrice>(set => State[set.Item] = new Product(new Money(set.Amount, set.Currency)));
            Query<GetPrice, Money>(get => State[get.Item].Price);
        }
    }

    // docs/guide/releases.md: end
    private static class Earlier
    {
        public sealed class PriceList : TypedStateMachine<Table<string, ProductV0>>
        {
            public PriceList()
            {
                Command<SetPrice>(set => State[set.Item] = new ProductV0(set.Amount));
                Query<GetPrice, Money>(get => new Money(State[get.Item].Price, "EUR"));
            }
        }
    }
}
