using Raft;

namespace Samples.Billing;

public sealed class Books
{
    public Table<CustomerId, Customer> Customers { get; } = new();

    public Table<long, Invoice> Invoices { get; } = new();
}

public sealed record Customer(string Name, string Email);

public sealed class Invoice
{
    public required CustomerId Customer { get; init; }

    public required string RequestId { get; init; }

    public required IReadOnlyList<Line> Lines { get; init; }

    public required decimal TaxRate { get; init; }

    public required DateTimeOffset Issued { get; init; }

    public InvoiceStatus Status { get; set; }

    public int Attempts { get; set; }

#if SINCE_3
    public DateTimeOffset? Due { get; init; }
#endif

#if SINCE_4
    public required Money Total { get; init; }
#else
    public required decimal Total { get; init; }
#endif
}

#if SINCE_4
public sealed record Money(long Cents, string Currency)
{
    public decimal Amount => Cents / 100m;

    public static Money Euros(decimal amount) => new((long)(amount * 100), "EUR");
}

/// <summary>An invoice as the earlier releases, and their backups, store it.</summary>
public sealed record InvoiceV0(
    CustomerId Customer, string RequestId, IReadOnlyList<Line> Lines, DateTimeOffset Issued, InvoiceStatus Status, int Attempts,
    DateTimeOffset? Due, decimal TaxRate, decimal Total)
{
    public static InvoiceV0 Of(Invoice row) => new(
        row.Customer, row.RequestId, row.Lines, row.Issued, row.Status, row.Attempts, row.Due, row.TaxRate, row.Total.Amount);

    public Invoice Upgrade() => new()
    {
        Customer = Customer,
        RequestId = RequestId,
        Lines = Lines,
        TaxRate = TaxRate,
        Issued = Issued,
        Status = Status,
        Attempts = Attempts,
        Due = Due,
        Total = Money.Euros(Total),
    };
}
#endif
