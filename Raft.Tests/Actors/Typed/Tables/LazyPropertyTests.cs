using Raft.TestKit;

namespace Raft.Tests.Actors.Typed.Tables;

/// <summary>Tests that saving, indexing and returning a row do not compute what it computes on first use.</summary>
public sealed class LazyPropertyTests
{
    [Theory]
    [InlineData(typeof(Till<FieldKeyword>))]
    [InlineData(typeof(Till<Text>))]
    [InlineData(typeof(Till<WithSetter>))]
    [InlineData(typeof(Till<OtherFieldName>))]
    [InlineData(typeof(Till<WithFlag>))]
    [InlineData(typeof(Till<WithLazy>))]
    [InlineData(typeof(Till<FilledByMethod>))]
    public void Lazy_total_is_computed_when_the_handler_first_uses_it(Type till)
    {
        var group = new RaftTestGroup(1, () => (TypedStateMachine)Activator.CreateInstance(till)!);

        Assert.Equal(5, group.Apply(new Put(5)).Charge());
        Assert.Equal(12, group.Apply(new Put(7)).Charge());
        Assert.Equal(12, group.Apply(new CheckOut()));
    }

    [Theory]
    [InlineData(typeof(Till<SettableLazy>))]
    [InlineData(typeof(Till<Delegating>))]
    public void Stored_getter_that_fills_a_part_of_its_row_is_refused(Type till)
    {
        var group = new RaftTestGroup(1, () => (TypedStateMachine)Activator.CreateInstance(till)!);

        Assert.Contains(".Total' changes its object", Assert.ThrowsAny<Exception>(() => group.Apply(new Put(5))).Message);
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
        public int? Total => field ??= Prices.Sum();

        public override int Charge() => Total!.Value;
    }

    private sealed class Text : Cart
    {
        public string Tally => field ??= new('|', Prices.Sum());

        public override int Charge() => Tally.Length;
    }

    private sealed class WithSetter : Cart
    {
        public int? Total { get => field ??= Prices.Sum(); set; }

        public override int Charge() => Total!.Value;
    }

    private sealed class OtherFieldName : Cart
    {
        private int? _sum;

        public int Total { get => _sum ??= Prices.Sum(); set => _sum = value; }

        public override int Charge() => Total;
    }

    private sealed class WithFlag : Cart
    {
        private bool _isStale = true;

        public int Total
        {
            get
            {
                field = _isStale ? Prices.Sum() : field;
                _isStale = false;
                return field;
            }
        }

        public override int Charge() => Total;
    }

    private sealed class WithLazy : Cart
    {
        private readonly Lazy<int> _total;

        public WithLazy() => _total = new(() => Prices.Sum());

        public override int Charge() => _total.Value;
    }

    private sealed class SettableLazy : Cart
    {
        private Lazy<int> _total;

        public SettableLazy() => _total = new(() => Prices.Sum());

        public int Total { get => _total.Value; set => _total = new(value); }

        public override int Charge() => Total;
    }

    private sealed class Delegating : Cart
    {
        public WithSetter Inner { get; } = new();

        public int? Total { get => Inner.Total; set => Inner.Total = value; }

        public override int Charge() => Total!.Value;
    }

    private sealed class FilledByMethod : Cart
    {
        public int? Total { get; private set; }

        public override int Charge() => Total ??= Prices.Sum();
    }
}
