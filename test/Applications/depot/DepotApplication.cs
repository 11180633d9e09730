using System.Collections.Concurrent;
using System.Net;
using Akka.Hosting;
using Akka.Persistence.Query;
using Akka.Streams;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Raft;
using Raft.Collections;
using Raft.Hosting;
using Raft.Locks;
using Raft.Persistence;

namespace DepotSample;

/// <summary>
/// Stores data with every feature, through the documented API only. <c>POST /FEATURE/ID</c> writes something, and returns what
/// <c>GET /FEATURE/ID</c> must return from then on. <c>GET /FEATURE</c> lists everything.
/// </summary>
public static class DepotApplication
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    public static WebApplication Build(WebApplicationBuilder builder)
    {
        builder.Services.AddSingleton(new Repairs(AreDone: builder.Configuration["Depot:IsRepaired"] == "true"));
        builder.Services.AddRaft(raft => raft
            .AddGroup<Orders>("orders")
            .AddOutboxHandler<Notice, NoticeHandler>(new() { ShouldRetry = failure => failure is not NotSupportedException })
            .AddGroup<Ledger>("ledger", typeof(Booking))
            .AddGroup<Ledger>("copy", typeof(Booking))
            .AddDictionary<string, Money>("prices")
            .AddDictionary<string, long>("stock")
            .AddLocks(settings: new CoordinationSettings { TimeToLive = TimeSpan.FromDays(1) })
            .AddPersistence()
            .AddMetadata("site", "north")
            .AddHocon(builder.Configuration["Depot:Hocon"] ?? "")
            .ConfigureClients(settings => settings with { Timeout = Timeout }));
        builder.Services.AddAkka("depot", _ => { });
        builder.Services.AddAuthorizationBuilder().AddPolicy("local", policy => policy.RequireAssertion(context =>
            context.Resource is HttpContext { Connection.RemoteIpAddress: { } address } && IPAddress.IsLoopback(address)));

        var app = builder.Build();
        app.UseRaftProblemDetails();
        app.MapRaft(operate: "local");
        var raft = app.Services.GetRequiredService<RaftRuntime>();
        MapOrders(app, raft);
        MapLedger(app, raft);
        MapPrices(app);
        MapStock(app);
        MapLocks(app);
        MapAccounts(app);
        return app;
    }

    private static void MapOrders(WebApplication app, RaftRuntime raft)
    {
        app.MapPost("/orders/{id}", (string id) => raft.GetClient("orders").ApplyAsync(new Place(id), idempotencyKey: id));
        app.MapPost("/plans/{id}", (string id) => raft.GetClient("orders").ApplyAsync(new Plan(id)));
        app.MapGet("/orders/{id}", (string id) => raft.GetClient("orders").ReadAsync(new GetOrder(id)));
        app.MapGet("/deliveries/{id}", (string id) => raft.GetClient("orders").ReadAsync(new GetDelivery(id)));
        app.MapGet("/orders", () => raft.GetClient("orders").ReadAsync(new ListRows()));
    }

    private static void MapLedger(WebApplication app, RaftRuntime raft)
    {
        app.MapPost("/ledger/{id}", async (string id, int padding = 0) =>
            $"{(await raft.GetClient("ledger").ApplyAsync(new Booking(id, new string('.', padding)))).Result}");
        app.MapGet("/ledger/{id}", async (string id) => $"{(await raft.GetClient("ledger").ReadAsync(id)).Result}");
        app.MapGet("/ledger", async () => $"{(await raft.GetClient("ledger").ReadAsync("")).Result}");
        app.MapGet("/copy", async () => $"{(await raft.GetClient("copy").ReadAsync("")).Result}");

        // Whether this process's own server responds to a read.
        app.MapGet("/stale", async () =>
            await raft.GetServer("ledger").Ask<object>(new Read("none", ReadConsistency.Stale), Timeout) is ReadResult
            || await raft.GetServer("orders").Ask<object>(new Read(new GetOrder("none"), ReadConsistency.Stale), Timeout)
                is ReadResult);

        // Only the leader's process can serve these two. The first sends the rarer requests, and returns an open session.
        app.MapPost("/sessions", async () =>
        {
            var closed = (await AskAsync<SessionRegistered>(new RegisterSession())).SessionId;
            await AskAsync<SessionKeptAlive>(new KeepSessionAlive(closed, 1));
            await AskAsync<SessionClosed>(new CloseSession(closed));
            await AskAsync<Applied>(new ApplyBarrier());
            foreach (var command in new object[] { $"string-{closed}", -closed, BitConverter.GetBytes(closed) })
            {
                await AskAsync<Applied>(new Apply(command));
            }

            return (await AskAsync<SessionRegistered>(new RegisterSession())).SessionId;
        });
        app.MapPost("/sessions/{id:long}", async (long id) =>
        {
            var apply = new Apply(new Booking($"session-{id}")) { Session = new CommandSession(id, 1, 1) };
            var applied = await AskAsync<Applied>(apply);
            return $"{applied.Index} {applied.Result}";
        });

        async Task<T> AskAsync<T>(IRaftRequest request)
        {
            var response = await raft.GetServer("ledger").Ask<object>(request, Timeout);
            return response is T expected ? expected : throw new InvalidOperationException($"{request} failed: {response}");
        }
    }

    private static void MapPrices(WebApplication app)
    {
        // Half of the keys expire, but not during a test.
        app.MapPost("/prices/{id}", async (string id, IReplicatedDictionary<string, Money> prices) =>
        {
            var (price, days) = (new Money(id[^1] / 4m, id), id[^1] % 2 * 100);
            var version = await (days == 0 ? prices.SetAsync(id, price) : prices.SetAsync(id, price, TimeSpan.FromDays(days)));
            return $"{price} {days} days, version {version}";
        });
        app.MapGet("/prices/{id}", async (string id, IReplicatedDictionary<string, Money> prices) =>
            await prices.GetAsync(id) is { } price ? $"{Describe(price)}, version {price.Version}" : "");
        app.MapGet("/prices", async (IReplicatedDictionary<string, Money> prices) =>
        {
            var keys = (await prices.GetAllAsync()).Value.Keys.Order(StringComparer.Ordinal);
            var all = await Task.WhenAll(keys.Select(async key => $"{key} {Describe((await prices.GetAsync(key))!)}"));
            return all.Append($"{await prices.GetUsageAsync()}");
        });

        // Sends the other kinds of command.
        app.MapPost("/sales/{id}", async (string id, IReplicatedDictionary<string, Money> prices) =>
        {
            var price = new Money(1, id);
            var version = await prices.SetAsync($"{id}-removed", price);
            await prices.SetAsync($"{id}-expired", price, TimeSpan.FromMilliseconds(1));
            await prices.SetQuotaAsync(1_000_000 + id[^1]);
            var isDone = await prices.TryAddAsync($"{id}-renewed", price, TimeSpan.FromDays(2))
                && await prices.TryRenewAsync($"{id}-renewed", TimeSpan.FromDays(3000))
                && await prices.TryCommitAsync(change => change
                    .Remove($"{id}-removed", version).Require($"{id}-absent", 0).Set($"{id}-set", price, 0, TimeSpan.FromDays(7)))
                && !await prices.TryUpdateAsync($"{id}-set", new Money(2, id), version);
            return isDone ? Results.Ok() : Results.Conflict();
        });

        static string Describe(Versioned<Money> price) => $"{price.Value} {Math.Round(price.TimeToLive?.TotalDays ?? 0)} days";
    }

    // The tests count through /raft/kv, because the earliest release has no IncrementAsync.
    private static void MapStock(WebApplication app) =>
        app.MapGet("/stock", async (IReplicatedDictionary<string, long> stock) =>
            (await stock.GetAllAsync()).Value.Select(item => $"{item.Key} {item.Value}").Order(StringComparer.Ordinal));

    private static void MapLocks(WebApplication app)
    {
        app.MapPost("/counters/{id}", (string id, CoordinationClient locks) => locks.AddAsync(id, 7));
        app.MapGet("/counters/{id}", (string id, CoordinationClient locks) => locks.AddAsync(id, 0));
        app.MapGet("/locks/{id}", (string id, CoordinationClient locks) => locks.InspectAsync(id));

        // Takes both permits of a semaphore and waits for a third, until the process ends.
        var claims = new ConcurrentBag<Task<HeldResource?>>();
        app.MapPost("/semaphores/{id}", async (string id, CoordinationClient locks) =>
        {
            var first = locks.AcquireAsync(id, permits: 2);
            await (await first)!.ProclaimAsync($"first of {id}");
            var second = locks.AcquireAsync(id, permits: 2);
            await second;
            var third = locks.AcquireAsync(id, System.Threading.Timeout.InfiniteTimeSpan, permits: 2);
            Array.ForEach([first, second, third], claims.Add);
        });
    }

    private static void MapAccounts(WebApplication app)
    {
        app.MapPost("/accounts/{id}", (string id, ActorSystem system) => AskAsync(system, id, "write"));
        app.MapGet("/accounts/{id}", (string id, ActorSystem system) => AskAsync(system, id, "read"));
        app.MapGet("/accounts", async (ActorSystem system) =>
        {
            var events = new List<string>();
            await system.ReadJournalFor<RaftReadJournal>(RaftReadJournal.Identifier)
                .CurrentEventsByTag("red", Offset.NoOffset())
                .RunForeach(
                    stored => events.Add($"{((Sequence)stored.Offset).Value} {stored.PersistenceId} {stored.Event}"),
                    system.Materializer());
            return events;
        });

        static Task<string> AskAsync(ActorSystem system, string id, string request) =>
            system.ActorOf(Props.Create<Account>(id)).Ask<string>(request, Timeout);
    }
}
