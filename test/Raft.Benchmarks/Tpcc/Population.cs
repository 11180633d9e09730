namespace Raft.Benchmarks.Tpcc;

/// <summary>Generates a batch of the initial rows of TPC-C, clause 4.3.3. Every process gets the same ones.</summary>
internal sealed class Population(Populate batch)
{
    public const int Items = 100_000;
    public const int Districts = 10;
    public const int Customers = 3000;

    private const int BatchSize = 100;
    private const int LastNames = 1000;
    private const int DeliveredOrders = 2100;

    private static readonly string[] Syllables = ["BAR", "OUGHT", "ABLE", "PRI", "PRES", "ESE", "ANTI", "CALLY", "ATION", "EING"];
    private static readonly DateTime Opening = DateTime.UnixEpoch.AddYears(56);

    private readonly Random _random = new((batch.Warehouse << 21) | (batch.District << 17) | batch.First);

    private IEnumerable<int> Ids => Enumerable.Range(batch.First, BatchSize);

    public static List<Populate> ListBatches(int warehouses)
    {
        List<Populate> batches = [.. Split(BatchKind.Items, warehouse: 0, district: 0, Items)];
        for (var warehouse = 1; warehouse <= warehouses; warehouse++)
        {
            batches.Add(new Populate(BatchKind.Warehouse, warehouse, District: 0, First: 0));
            batches.AddRange(Split(BatchKind.Stock, warehouse, district: 0, Items));
            for (var district = 1; district <= Districts; district++)
            {
                batches.AddRange(Split(BatchKind.Customers, warehouse, district, Customers));
            }
        }

        return batches;
    }

    public static string DrawLastName(Random random) => LastNameOf(Terminal.DrawSkewed(random, 255, LastNames));

    public IEnumerable<(int[] Key, object Row)> CreateRows() => batch.Kind switch
    {
        BatchKind.Items => Ids.Select(CreateItem),
        BatchKind.Warehouse => CreateWarehouse(),
        BatchKind.Stock => Ids.Select(CreateStock),
        _ => Ids.SelectMany(id => CreateCustomer(id).Concat(CreateOrder(id))),
    };

    private static IEnumerable<Populate> Split(BatchKind kind, int warehouse, int district, int count) =>
        Enumerable.Range(0, count / BatchSize).Select(index => new Populate(kind, warehouse, district, 1 + (index * BatchSize)));

    private static string LastNameOf(int number) => string.Concat($"{number:D3}".Select(static digit => Syllables[digit - '0']));

    private (int[], object) CreateItem(int id) =>
        ([id], new Item(Between(1, 10_000), Text(14, 24), Between(100, 10_000) / 100m, Text(26, 50)));

    private (int[], object) CreateStock(int item)
    {
        var info = Array.ConvertAll(new string[Districts], _ => Text(24, 24));
        return ([batch.Warehouse, item], new Stock(Between(10, 100), info, Ytd: 0, Orders: 0, Remote: 0, Text(26, 50)));
    }

    private IEnumerable<(int[], object)> CreateWarehouse()
    {
        yield return ([batch.Warehouse], new Warehouse(Text(6, 10), CreateAddress(), Rate(2000), Ytd: 300_000));
        for (var id = 1; id <= Districts; id++)
        {
            yield return ([batch.Warehouse, id], new District(Text(6, 10), CreateAddress(), Rate(2000), 30_000, Customers + 1));
        }
    }

    private IEnumerable<(int[], object)> CreateCustomer(int id)
    {
        var (_, warehouse, district, _) = batch;
        var last = id <= LastNames ? LastNameOf(id - 1) : DrawLastName(_random);
        var customer = new Customer(
            warehouse, district, Text(8, 16), last, CreateAddress(), Text(16, 16), Opening, BadCredit: Between(1, 10) == 1,
            Limit: 50_000, Rate(5000), Balance: -10, Ytd: 10, Payments: 1, Deliveries: 0, Text(300, 500));
        yield return ([warehouse, district, id], customer);
        yield return ([], new History(warehouse, district, warehouse, district, id, Opening, Amount: 10, Text(12, 24)));
    }

    private IEnumerable<(int[], object)> CreateOrder(int id)
    {
        var (_, warehouse, district, _) = batch;
        int[] key = [warehouse, district, id];
        var isOpen = id > DeliveredOrders;

        // The factor is a prime, so each customer gets one order.
        var customer = 1 + (id * 1009 % Customers);
        var order = new Order(warehouse, district, customer, Opening, isOpen ? null : Between(1, 10), Between(5, 15), true);
        yield return (key, order);
        if (isOpen)
        {
            yield return (key, true);
        }

        for (var number = 1; number <= order.Lines; number++)
        {
            var amount = isOpen ? Between(1, 999_999) / 100m : 0;
            var line = new OrderLine(Between(1, Items), warehouse, isOpen ? null : Opening, Quantity: 5, amount, Text(24, 24));
            yield return ([.. key, number], line);
        }
    }

    private Address CreateAddress() => new(Text(10, 20), Text(10, 20), Text(10, 20), Text(2, 2), Text(9, 9));

    private decimal Rate(int maxBasisPoints) => Between(0, maxBasisPoints) / 10_000m;

    private string Text(int min, int max) => _random.GetString("abcdefghijklmnopqrstuvwxyz", Between(min, max));

    private int Between(int min, int max) => _random.Next(min, max + 1);
}
