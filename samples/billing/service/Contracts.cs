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

/// <summary>An invoice as callers see it. It stays the same when the stored row is migrated.</summary>
public sealed record InvoiceView(long Number, decimal Total, DateTimeOffset Issued, DateTimeOffset? Due, InvoiceStatus Status);

public sealed record InvoiceList(IReadOnlyList<InvoiceView> Invoices, string? Next);

public sealed record Register(string Name, string Email) : IRaftCommand<CustomerId>;

/// <summary>Issues an invoice, once for each of a customer's request IDs.</summary>
public sealed record PlaceOrder(CustomerId Customer, string RequestId, IReadOnlyList<Line> Lines) : IRaftCommand<InvoiceView>;

public sealed record Subscribe(CustomerId Customer, Line Plan) : IRaftCommand;

public sealed record VoidInvoice(long Number) : IRaftCommand<InvoiceView>;

public sealed record RecordPayment(long Number, bool IsAccepted) : IRaftCommand;

public sealed record RetryCharge(long Number) : IRaftCommand;

public sealed record ListInvoices(CustomerId Customer, string? Cursor) : IRaftQuery<InvoiceList>;

/// <summary>Rejects an order. Unlike the message of any other exception, its message reaches the HTTP caller.</summary>
public sealed class InvalidOrderException(string message) : Exception(message);

/// <summary>The outbox message that asks the payment provider for an invoice's amount.</summary>
public sealed record Charge(long Number, int Attempt, decimal Amount);
