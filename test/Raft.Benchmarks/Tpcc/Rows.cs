namespace Raft.Benchmarks.Tpcc;

internal sealed record Address(string Street1, string Street2, string City, string State, string Zip);

internal sealed record Item(int Image, string Name, decimal Price, string Data);

internal sealed record Warehouse(string Name, Address Address, decimal Tax, decimal Ytd);

internal sealed record District(string Name, Address Address, decimal Tax, decimal Ytd, int NextOrder);

internal sealed record Customer(
    int Warehouse, int District, string First, string Last, Address Address, string Phone, DateTime Since, bool BadCredit,
    decimal Limit, decimal Discount, decimal Balance, decimal Ytd, int Payments, int Deliveries, string Data);

internal sealed record Stock(int Quantity, string[] Info, int Ytd, int Orders, int Remote, string Data);

internal sealed record Order(int Warehouse, int District, int Customer, DateTime Entered, int? Carrier, int Lines, bool AllLocal);

internal sealed record OrderLine(int Item, int Supplier, DateTime? Delivered, int Quantity, decimal Amount, string Info);

/// <summary>The part of an <see cref="OrderLine"/> that the report needs.</summary>
internal sealed record Due(DateTime? Delivered, decimal Amount);

internal sealed record History(
    int Warehouse, int District, int HomeWarehouse, int HomeDistrict, int Customer, DateTime At, decimal Amount, string Data);

/// <summary>The nine tables of TPC-C, clause 1.3.</summary>
internal sealed class WholesaleTables
{
    public Table<int, Item> Items { get; } = new();

    public Table<int, Warehouse> Warehouses { get; } = new();

    public Table<(int Warehouse, int Id), District> Districts { get; } = new();

    public Table<(int Warehouse, int District, int Id), Customer> Customers { get; } = new();

    public Table<(int Warehouse, int Item), Stock> Stock { get; } = new();

    public Table<(int Warehouse, int District, int Id), Order> Orders { get; } = new();

    public Table<(int Warehouse, int District, int Id), bool> NewOrders { get; } = new();

    public Table<(int Warehouse, int District, int Order, int Number), OrderLine> Lines { get; } = new();

    public Table<Guid, History> History { get; } = new();
}
