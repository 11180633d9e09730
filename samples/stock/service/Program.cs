using System.Threading.RateLimiting;
using OpenTelemetry;
using Raft;
using Raft.Hosting;
using Samples.Stock;

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddRaft(raft => raft
    .AddGroup<Warehouse>("stock")
    .AddDictionary<string, string>("codes")
    .AddDictionary<string, bool>("flags")
    .AddDictionary<string, long>("attempts")
    .AddElectedService<NightlyJob>("nightly"));
builder.Services.AddSingleton<PickupDesk>();
builder.Services.AddRateLimiter(limits =>
{
    limits.RejectionStatusCode = StatusCodes.Status429TooManyRequests;
    limits.AddPolicy("pickups", context => RateLimitPartition.Get(
        $"{context.GetRouteValue("order")}", context.RequestServices.GetRequiredService<PickupDesk>().CreateLimiter));
});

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
app.UseRateLimiter();

app.MapGet("/items/{item}", (string item, IRaftGroup stock) => stock.ReadAsync(new GetStock(item)));
app.MapPost("/items/{item}/deliveries", (string item, int count, IRaftGroup stock) =>
    RespondAsync(stock.ApplyAsync(new Deliver(item, count))));
app.MapPost("/items/{item}/sales", (string item, int count, IRaftGroup stock) =>
    RespondAsync(stock.ApplyAsync(new Sell(item, count))));
app.MapPost("/orders/{order}/code", (string order, PickupDesk desk) => desk.IssueAsync(order));
app.MapPost("/orders/{order}/pickup", async (string order, string code, PickupDesk desk) =>
    await desk.RedeemAsync(order, code) ? Results.Ok() : Results.Conflict()).RequireRateLimiting("pickups");
app.Run();

static async Task<IResult> RespondAsync(Task<Receipt> booking)
{
    var receipt = await booking;
    return receipt.Refusal is null ? Results.Ok(receipt.Count) : Results.Conflict(receipt.Refusal);
}
