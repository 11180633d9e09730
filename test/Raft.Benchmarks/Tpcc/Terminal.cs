namespace Raft.Benchmarks.Tpcc;

/// <summary>Draws requests in the proportions of TPC-C, clause 5.2.3, without keying and think times.</summary>
internal sealed class Terminal(Random random, int warehouses)
{
    /// <summary>The item with which one order in a hundred ends, so that it rolls back.</summary>
    public const int UnknownItem = Population.Items + 1;

    private const int SkewOffset = 42;

    /// <summary>The function NURand of clause 2.1.6, from 0 to below a count.</summary>
    public static int DrawSkewed(Random random, int mask, int count) =>
        ((random.Next(mask + 1) | random.Next(count)) + SkewOffset) % count;

    public object Next()
    {
        var warehouse = Between(1, warehouses);
        var district = Between(1, Population.Districts);
        return random.Next(100) switch
        {
            < 4 => new OrderStatus(warehouse, district, DrawCustomer(), DrawName()),
            < 8 => new Delivery(warehouse, Carrier: Between(1, 10)),
            < 12 => new StockLevel(warehouse, district, Threshold: Between(10, 20)),
            < 55 => DrawPayment(warehouse, district),
            _ => DrawOrder(warehouse, district),
        };
    }

    private NewOrder DrawOrder(int warehouse, int district)
    {
        // PostgreSQL locks the stock in this order, and so never deadlocks.
        var sorted = new SortedSet<int>();
        for (var lines = Between(5, 15); lines > 0; lines--)
        {
            sorted.Add(1 + DrawSkewed(random, 8191, Population.Items));
        }

        int[] items = Occurs(percent: 1) ? [.. sorted.SkipLast(1), UnknownItem] : [.. sorted];
        var suppliers = Array.ConvertAll(items, _ => Occurs(percent: 1) ? NeighborOf(warehouse) : warehouse);
        return new NewOrder(warehouse, district, DrawCustomer(), items, suppliers, Array.ConvertAll(items, _ => Between(1, 10)));
    }

    private Payment DrawPayment(int warehouse, int district)
    {
        var local = new Payment(
            warehouse, district, warehouse, district, DrawCustomer(), DrawName(), Amount: Between(100, 500_000) / 100m);
        return Occurs(percent: 15)
            ? local with { HomeWarehouse = NeighborOf(warehouse), HomeDistrict = Between(1, Population.Districts) }
            : local;
    }

    private int DrawCustomer() => 1 + DrawSkewed(random, 1023, Population.Customers);

    private string DrawName() => Occurs(percent: 60) ? Population.DrawLastName(random) : string.Empty;

    private int NeighborOf(int warehouse) => (warehouse % warehouses) + 1;

    private bool Occurs(int percent) => random.Next(100) < percent;

    private int Between(int min, int max) => random.Next(min, max + 1);
}
