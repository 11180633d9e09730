using Raft;

namespace Samples.Billing;

public readonly record struct CustomerId(Guid Value);

public sealed record Line(string Text, decimal Price, int Quantity);

public enum InvoiceStatus
{
    Open,
    Paid,
    Void,
}

/// <summary>What callers see of an invoice. It stays the same when the stored row is migrated.</summary>
public sealed record InvoiceView(long Number, decimal Total, DateTimeOffset Issued, DateTimeOffset? Due, InvoiceStatus Status);

public sealed record InvoiceList(IReadOnlyList<InvoiceView> Invoices, string? Next);

public sealed record Register(string Name, string Email) : ICommand<CustomerId>;

/// <summary>Issues an invoice, once for each of a customer's request IDs.</summary>
public sealed record PlaceOrder(CustomerId Customer, string RequestId, IReadOnlyList<Line> Lines) : ICommand<InvoiceView>;

public sealed record Subscribe(CustomerId Customer, Line Plan) : ICommand;

public sealed record VoidInvoice(long Number) : ICommand<InvoiceView>;

public sealed record RecordPayment(long Number, bool IsAccepted) : ICommand;

public sealed record RetryCharge(long Number) : ICommand;

public sealed record ListInvoices(CustomerId Customer, string? Cursor) : IQuery<InvoiceList>;

/// <summary>The outbox message that asks the payment provider for an invoice's amount.</summary>
public sealed record Charge(long Number, int Attempt, decimal Amount);
