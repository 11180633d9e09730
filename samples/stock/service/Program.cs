using OpenTelemetry;
using Raft;
using Raft.Hosting;
using Samples.Stock;

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddRaft(raft => raft
    .AddGroup<Warehouse>("stock")
    .AddLocks());
builder.Services.AddHostedService<NightlyJob>();

// Without a collector, the exporter would delay process shutdown.
if (builder.Configuration["OTEL_EXPORTER_OTLP_ENDPOINT"] is not null)
{
    builder.Services.AddOpenTelemetry().UseOtlpExporter();
}

builder.Services.AddAuthentication().AddJwtBearer();
builder.Services.AddAuthorizationBuilder()
    .AddPolicy("staff", policy => policy.RequireAuthenticatedUser())
    .AddPolicy("operators", policy => policy.RequireRole("operator"));

var app = builder.Build();
app.MapRaft(read: "staff", operate: "operators");
app.MapHealthChecks("/health");
app.UseRaftProblemDetails();

app.MapGet("/items/{item}", (string item, IRaftGroup stock) => stock.ReadAsync(new GetStock(item)));
app.MapPost("/items/{item}/deliveries", (string item, int count, IRaftGroup stock) =>
    RespondAsync(stock.ApplyAsync(new Deliver(item, count))));
app.MapPost("/items/{item}/sales", (string item, int count, IRaftGroup stock) =>
    RespondAsync(stock.ApplyAsync(new Sell(item, count))));
app.Run();

static async Task<IResult> RespondAsync(Task<Receipt> booking)
{
    var receipt = await booking;
    return receipt.Refusal is null ? Results.Ok(receipt.Count) : Results.Conflict(receipt.Refusal);
}
