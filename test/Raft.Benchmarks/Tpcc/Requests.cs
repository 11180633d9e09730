namespace Raft.Benchmarks.Tpcc;

// Each request returns a checksum of what a terminal would show, by which the sides are compared.
internal sealed record NewOrder(int Warehouse, int District, int Customer, int[] Items, int[] Suppliers, int[] Quantities)
    : IRaftCommand<decimal>;

/// <summary>A payment by the customer with a last name, or with an ID if that name is empty.</summary>
internal sealed record Payment(
    int Warehouse, int District, int HomeWarehouse, int HomeDistrict, int Customer, string Last, decimal Amount)
    : IRaftCommand<decimal>;

internal sealed record Delivery(int Warehouse, int Carrier) : IRaftCommand<decimal>;

internal sealed record OrderStatus(int Warehouse, int District, int Customer, string Last) : IRaftQuery<decimal>;

internal sealed record StockLevel(int Warehouse, int District, int Threshold) : IRaftQuery<decimal>;

/// <summary>The report, which TPC-C lacks. It scans all order lines.</summary>
internal sealed record SumUndelivered(ReportForm Form) : IRaftQuery<decimal>;

/// <summary>A point read, which TPC-C lacks.</summary>
internal sealed record GetPrice(int Item) : IRaftQuery<decimal>;

/// <summary>Checks the consistency conditions 1 to 4 of clause 3.3.2.</summary>
internal sealed record CountViolations(int Warehouse) : IRaftQuery<decimal>;

/// <summary>Stores one batch of the <see cref="Population"/>.</summary>
internal sealed record Populate(BatchKind Kind, int Warehouse, int District, int First) : IRaftCommand<decimal>;

/// <summary>How the report is written. PostgreSQL runs one statement for all, on as many cores as it likes.</summary>
internal enum ReportForm
{
    Rows,
    Record,
    Parallel,
}

internal enum BatchKind
{
    Items,
    Warehouse,
    Stock,
    Customers,
}
