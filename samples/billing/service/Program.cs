using Raft;
using Raft.Hosting;
using Samples.Billing;

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddRaft(raft => raft
    .AddGroup<Accounting>("billing")
    .AddOutboxHandler<Charge, PaymentProvider>(new() { ShouldRetry = error => error is not PaymentRefusedException }));

var app = builder.Build();
app.MapRaft();
app.UseRaftProblemDetails(typeof(InvalidOrderException));

app.MapPost("/customers", async (Register register, IRaftGroup billing) => (await billing.ApplyAsync(register)).Value);
app.MapPost("/customers/{id:guid}/orders/{requestId}", (Guid id, string requestId, List<Line> lines, IRaftGroup billing) =>
    billing.ApplyAsync(new PlaceOrder(new(id), requestId, lines)));
app.MapPost("/customers/{id:guid}/subscription", (Guid id, Line plan, IRaftGroup billing) =>
    billing.ApplyAsync(new Subscribe(new(id), plan)));
app.MapGet("/customers/{id:guid}/invoices", (Guid id, string? cursor, IRaftGroup billing) =>
    billing.ReadAsync(new ListInvoices(new(id), cursor)));
app.MapPost("/invoices/{number:long}/void", (long number, IRaftGroup billing) => billing.ApplyAsync(new VoidInvoice(number)));
app.Run();

/// <summary>A refusal that repeating cannot change, so its message is parked until an operator retries it.</summary>
internal sealed class PaymentRefusedException(string message) : Exception(message);

/// <summary>Stands in for a call to a payment provider, which declines every fifth card at first.</summary>
internal sealed class PaymentProvider(IRaftGroup billing, IConfiguration configuration) : IOutboxHandler<Charge>
{
    public Task HandleAsync(OutboxMessage<Charge> message, CancellationToken cancellationToken)
    {
        var charge = message.Body;
        if (configuration.GetValue<decimal?>("Payments:Limit") is { } limit && charge.Amount > limit)
        {
            throw new PaymentRefusedException($"{charge.Amount} exceeds the merchant's limit of {limit} (Payments:Limit)");
        }

        var isAccepted = charge.Attempt > 1 || charge.Number % 5 != 0;
        return billing.ApplyAsync(new RecordPayment(charge.Number, isAccepted), cancellationToken: cancellationToken);
    }
}
