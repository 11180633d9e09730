using Raft.TestKit;

namespace Raft.Tests.Tables.Tables;

/// <summary>Tests that saving, indexing and returning a row do not compute what it computes on first use.</summary>
public sealed class LazyPropertyTests
{
    [Theory]
    [InlineData(typeof(Till<FieldKeyword>))]
    [InlineData(typeof(Till<Text>))]
    [InlineData(typeof(Till<WithLazy>))]
    [InlineData(typeof(Till<FilledByMethod>))]
    public void Lazy_total_is_computed_when_the_handler_first_uses_it(Type till)
    {
        var group = new RaftTestGroup(1, () => (TypedStateMachine)Activator.CreateInstance(till)!);

        Assert.Equal(5, group.Apply(new Put(5)).Charge());
        Assert.Equal(12, group.Apply(new Put(7)).Charge());
        Assert.Equal(12, group.Apply(new CheckOut()));
    }

    private sealed record Put(int Price) : IRaftCommand<Cart>;

    private sealed record CheckOut : IRaftCommand<int>;

    private sealed class Till<TCart> : TypedStateMachine<Table<int, TCart>>
        where TCart : Cart, new()
    {
        public Till()
        {
            var byTotal = Index(static carts => carts, "by-total", static cart => cart.Charge());
            Command<Put, Cart>(put =>
            {
                State.TryAdd(0, new TCart());
                Assert.True(byTotal.Contains(State[0].Prices.Sum()));
                State[0].Prices.Add(put.Price);
                return State[0];
            });
            Command<CheckOut, int>(_ => State[0].Charge());
        }
    }

    private abstract class Cart
    {
        public List<int> Prices { get; } = [];

        public abstract int Charge();
    }

    private sealed class FieldKeyword : Cart
    {
        [NotStored]
        public int? Total => field ??= Prices.Sum();

        public override int Charge() => Total!.Value;
    }

    private sealed class Text : Cart
    {
        [NotStored]
        public string Tally => field ??= new('|', Prices.Sum());

        public override int Charge() => Tally.Length;
    }

    private sealed class WithLazy : Cart
    {
        [NotStored]
        private readonly Lazy<int> _total;

        public WithLazy() => _total = new(() => Prices.Sum());

        public override int Charge() => _total.Value;
    }

    private sealed class FilledByMethod : Cart
    {
        public int? Total { get; private set; }

        public override int Charge() => Total ??= Prices.Sum();
    }
}
