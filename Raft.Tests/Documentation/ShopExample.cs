using Raft.TestKit;

namespace Raft.Tests.Documentation;

/// <summary>The tables, indexes and pages that docs/guide/tables.md shows.</summary>
public sealed class ShopExample
{
    // docs/guide/tables.md: state
    public sealed record Customer(string Email);

    public sealed record Order(Guid Customer, decimal Total, DateTimeOffset Placed)
    {
        public bool IsPaid { get; set; }
    }

    public sealed class Books
    {
        public Table<Guid, Customer> Customers { get; } = new();

        public Table<long, Order> Orders { get; } = new();

        public long LastOrder { get; set; }
    }

    // docs/guide/tables.md: end
    public sealed record Register(string Email) : IRaftCommand<Guid>;

    public sealed record Place(Guid Customer, decimal Total) : IRaftCommand<long>;

    public sealed record Pay(long Order) : IRaftCommand;

    public sealed record GetOrders(Guid Customer, string? Cursor = null) : IRaftQuery<RowPage<long, Order>>;

    public sealed class Shop : TypedStateMachine<Books>
    {
        public Shop()
        {
            // docs/guide/tables.md: commands
            Command<Place, long>((place, context) =>
            {
                var number = ++State.LastOrder;
                State.Orders.Add(number, new Order(place.Customer, place.Total, context.Timestamp));
                return number;
            });
            Command<Pay>(pay => State.Orders[pay.Order].IsPaid = true);

            // docs/guide/tables.md: index
            var byCustomer = Index(books => books.Orders, "by-customer", order => (order.Customer, order.Placed));
            Query<GetOrders, RowPage<long, Order>>(get => byCustomer.Prefix(get.Customer).Reverse().Page(get.Cursor, limit: 50));

            // docs/guide/tables.md: unique
            Index(books => books.Customers, "by-email", customer => customer.Email, unique: true);
            Command<Register, Guid>(register =>
            {
                var id = Guid.NewGuid();
                State.Customers.Add(id, new Customer(register.Email));
                return id;
            });

            // docs/guide/tables.md: end
        }
    }

    [Fact]
    public void A_row_changed_in_place_survives_the_leader()
    {
        var group = new RaftTestGroup(3, () => new Shop());
        var ann = group.Apply(new Register("ann@example.org"));
        var order = group.Apply(new Place(ann, 10));

        group.Apply(new Pay(order));
        group.Kill(group.Leader);

        Assert.True(Assert.Single(group.Read(new GetOrders(ann)).Rows).Value.IsPaid);
    }

    [Fact]
    public void Pages_list_one_customers_orders_newest_first()
    {
        var group = new RaftTestGroup(1, () => new Shop());
        var ann = group.Apply(new Register("ann@example.org"));
        var bob = group.Apply(new Register("bob@example.org"));
        var newestFirst = new List<long>();
        for (var i = 0; i < 51; i++)
        {
            newestFirst.Insert(0, group.Apply(new Place(ann, 10)));
            group.Apply(new Place(bob, 20));
        }

        var first = group.Read(new GetOrders(ann));
        var second = group.Read(new GetOrders(ann, first.Next));

        Assert.Equal(newestFirst, first.Rows.Concat(second.Rows).Select(static row => row.Key));
        Assert.Null(second.Next);
    }

    [Fact]
    public void A_unique_index_fails_the_second_registration()
    {
        var group = new RaftTestGroup(1, () => new Shop());
        group.Apply(new Register("ann@example.org"));

        var thrown = Assert.Throws<RaftRequestException>(() => group.Apply(new Register("ann@example.org")));

        Assert.Equal("System.Data.ConstraintException", Assert.IsType<CommandFailed>(thrown.Failure).ExceptionType);
    }
}
