using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Raft;
using Raft.Collections;
using Raft.Hosting;
using Raft.Locks;

namespace Market;

/// <summary>
/// Combines every feature in one application, with one settings section, one Raft port and one data directory.
/// </summary>
public static class MarketApplication
{
    public static WebApplication Build(string[] args)
    {
        var builder = WebApplication.CreateBuilder(args);
        builder.Services.AddRaft(raft => raft
            .AddGroup<Tally>("stock")
            .AddGroup<Tally>("orders")
            .AddDictionary<string, decimal>("prices")
            .AddLocks()
            .AddPersistence());
        builder.Services.AddAkka("market", _ => { });

        // The Helm chart gives this token to the application, and to raftctl in its pod.
        var token = builder.Configuration["RAFT_HTTP_TOKEN"];
        builder.Services.AddAuthorizationBuilder().AddRaftTokenPolicy("operators", token);
        var app = builder.Build();
        app.MapRaft(operate: token is null ? null : "operators");
        app.MapHealthChecks("/ready", new() { Predicate = check => check.Tags.Contains("ready") });

        MapEndpoints(app);
        return app;
    }

    private static void MapEndpoints(WebApplication app)
    {
        app.MapPost("/stock/{item}", (string item, [FromKeyedServices("stock")] IRaftGroup stock) =>
            stock.ApplyAsync(new Increment(item)));
        app.MapPost("/orders/{customer}", (string customer, [FromKeyedServices("orders")] IRaftGroup orders) =>
            orders.ApplyAsync(new Increment(customer)));
        app.MapPost("/prices/{item}", (string item, IReplicatedDictionary<string, decimal> prices) =>
            prices.AddOrUpdateAsync(item, 1, price => price + 1));

        // The lock prevents two processes from running the same customer's entity at the same time.
        app.MapPost("/visits/{customer}", async (string customer, CoordinationClient locks, ActorSystem system) =>
        {
            await using var held = await locks.AcquireAsync(customer, waitUpTo: TimeSpan.FromSeconds(30));
            return held is null
                ? Results.Conflict("Another process is serving this customer.")
                : Results.Ok(await system.ActorOf(Props.Create<Customer>(customer)).Ask<long>("visit", held.Lost));
        });
    }
}
