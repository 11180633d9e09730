namespace Raft.Benchmarks.Orders;

internal sealed record PlaceOrders(long First, int Count) : IRaftCommand;

internal sealed record DeleteOrder(long Order) : IRaftCommand<bool>;

internal sealed record Pay(long Order, decimal Amount) : IRaftCommand<long>;

internal sealed record CountOrders : IRaftQuery<long>;

internal sealed record SumOrders(long First, long End) : IRaftQuery<decimal>;

internal sealed record SumCustomers(long First, long End) : IRaftQuery<decimal>;

internal sealed record OrderLine(string Sku, int Quantity, decimal Price);

/// <summary>An order, of about 330 bytes as JSON.</summary>
internal sealed class Order
{
    public const int PerCustomer = 10;

    public long Customer { get; set; }

    public string Address { get; set; } = "";

    public DateTimeOffset Placed { get; set; }

    public List<OrderLine> Lines { get; set; } = [];

    public decimal Paid { get; set; }

    public long Payments { get; set; }

    public static Order Sample(long id) => new()
    {
        Customer = id / PerCustomer,
        Address = $"{id * 48_271 % 100_000} Station Avenue, Entrance {id % 1000}, {id * 16_807 % 100_000} Middletown",
        Placed = DateTimeOffset.FromUnixTimeSeconds(1_800_000_000 + id),
        Lines = [SampleLine(id, 1), SampleLine(id, 2), SampleLine(id, 3)],
    };

    private static OrderLine SampleLine(long id, int quantity) =>
        new($"SKU-{id * quantity * 69_621 % 1_000_000:D8}", quantity, 10.95m + (id % 100));
}

internal sealed class Customer
{
    public string Email { get; set; } = "";

    public decimal Paid { get; set; }
}

internal sealed class Books
{
    public Table<long, Order> Orders { get; } = new();

    public Table<long, Customer> Customers { get; } = new();
}

/// <summary>The state machine of the orders workload. A payment changes an order and its customer.</summary>
internal sealed class Shop : TypedStateMachine<Books>
{
    public Shop(bool hasIndex)
    {
        if (hasIndex)
        {
            // Each payment moves its order's entry, which is an index's most expensive case.
            Index(books => books.Orders, "by-customer-and-paid", order => (order.Customer, order.Paid));
        }

        Command<PlaceOrders>(Place);
        Command<DeleteOrder, bool>(delete => State.Orders.Remove(delete.Order));
        Command<Pay, long>(Book);
        Query<CountOrders, long>(_ => State.Orders.Count);
        Query<SumOrders, decimal>(sum => State.Orders.From(sum.First).Before(sum.End).Values.Sum(row => row.Paid));
        Query<SumCustomers, decimal>(sum => State.Customers.From(sum.First).Before(sum.End).Values.Sum(row => row.Paid));
    }

    private void Place(PlaceOrders place)
    {
        for (var id = place.First; id < place.First + place.Count; id++)
        {
            var order = Order.Sample(id);
            State.Orders.Add(id, order);
            if (id % Order.PerCustomer == 0)
            {
                State.Customers.Add(order.Customer, new Customer { Email = $"customer{order.Customer}@example.com" });
            }
        }
    }

    private long Book(Pay payment)
    {
        var order = State.Orders[payment.Order];
        var customer = State.Customers[order.Customer];
        customer.Paid += payment.Amount;
        order.Paid += payment.Amount;
        order.Payments++;
        return order.Payments;
    }
}
