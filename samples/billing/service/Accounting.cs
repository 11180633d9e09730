using Raft;

namespace Samples.Billing;

public sealed class Accounting : TypedStateMachine<Books>
{
#if SINCE_2
    private const decimal TaxRate = 0.21m;
#else
    private const decimal TaxRate = 0.19m;
#endif
    private const int MaxAttempts = 3;

    private readonly TableIndex<(CustomerId, string), long, Invoice> _byRequest;

    public Accounting()
    {
        Index(books => books.Customers, "by-email", customer => customer.Email.ToLowerInvariant(), unique: true);
        _byRequest = Index(books => books.Invoices, "by-request", invoice => (invoice.Customer, invoice.RequestId));
        var byCustomer = Index(books => books.Invoices, "by-customer", invoice => invoice.Customer);
#if SINCE_4
        Migrate(books => books.Invoices, version: 1, up: (InvoiceV0 old) => old.Upgrade(), down: InvoiceV0.Of);
#endif

        Command<Register, CustomerId>(register =>
        {
            var id = new CustomerId(Guid.NewGuid());
            State.Customers.Add(id, new Customer(register.Name, register.Email));
            return id;
        });
        Command<PlaceOrder, InvoiceView>(Issue);
        Command<Subscribe>((subscribe, context) =>
        {
            Issue(new PlaceOrder(subscribe.Customer, $"subscription {context.Timestamp:yyyy-MM}", [subscribe.Plan]), context);
            context.Schedule($"renew/{subscribe.Customer.Value}", context.Timestamp.AddMonths(1), subscribe);
        });
        Command<VoidInvoice, InvoiceView>((command, context) =>
        {
            // An unknown number throws, which fails this request and nothing else.
            var invoice = State.Invoices[command.Number];
            invoice.Status = InvoiceStatus.Void;
            context.Cancel($"retry/{command.Number}");
            return ToView(command.Number, invoice);
        });
        Command<RecordPayment>(OnPayment);
        Command<RetryCharge>((retry, context) => Collect(retry.Number, context));
        Query<ListInvoices, InvoiceList>(list =>
        {
            var page = byCustomer[list.Customer].Page(list.Cursor, limit: 200);
            return new InvoiceList([.. page.Rows.Select(row => ToView(row.Key, row.Value))], page.Next);
        });
    }

    private static InvoiceView ToView(long number, Invoice invoice) =>
#if SINCE_4
        new(number, invoice.Total.Amount, invoice.Issued, invoice.Due, invoice.Status);
#elif SINCE_3
        new(number, invoice.Total, invoice.Issued, invoice.Due, invoice.Status);
#else
        new(number, invoice.Total, invoice.Issued, Due: null, invoice.Status);
#endif

    private InvoiceView Issue(PlaceOrder order, CommandContext context)
    {
        if (_byRequest[(order.Customer, order.RequestId)].FirstOrDefault() is (var known, { } repeated))
        {
            return ToView(known, repeated);
        }

        _ = State.Customers[order.Customer];
#if SINCE_2
        if (order.Lines.Any(line => line.Quantity <= 0))
        {
            throw new InvalidOrderException("each quantity must be positive");
        }
#endif

        // Unlike a counter in the state, this number is not issued again after a restore.
        var number = context.TransactionNumber;
        var total = Math.Round(order.Lines.Sum(line => line.Price * line.Quantity) * (1 + TaxRate), 2);
        State.Invoices.Add(number, new Invoice
        {
            Customer = order.Customer,
            RequestId = order.RequestId,
            Lines = order.Lines,
            TaxRate = TaxRate,
            Issued = DateTimeOffset.UtcNow,
#if SINCE_3
            Due = DateTimeOffset.UtcNow.AddDays(14),
#endif
#if SINCE_4
            Total = Money.Euros(total),
#else
            Total = total,
#endif
        });
        Collect(number, context);
        return ToView(number, State.Invoices[number]);
    }

    private void Collect(long number, CommandContext context)
    {
        var invoice = State.Invoices[number];
        invoice.Attempts++;
        context.Send(new Charge(number, invoice.Attempts, ToView(number, invoice).Total), orderingKey: $"{number}");
    }

    private void OnPayment(RecordPayment payment, CommandContext context)
    {
        // A message may be delivered twice, or after a restore has removed its invoice.
        if (State.Invoices.GetValueOrDefault(payment.Number) is not { Status: InvoiceStatus.Open } invoice)
        {
            return;
        }

        if (payment.IsAccepted)
        {
            invoice.Status = InvoiceStatus.Paid;
        }
        else if (invoice.Attempts < MaxAttempts)
        {
            context.Schedule($"retry/{payment.Number}", TimeSpan.FromSeconds(2), new RetryCharge(payment.Number));
        }
    }
}
