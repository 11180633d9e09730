using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Raft.Collections;
using Raft.Hosting;
using Raft.Locks;
using static Raft.Tests.Documentation.CounterExample;

namespace Raft.Tests.Documentation;

/// <summary>The web host of docs/guide/hosting.md. <c>ReadmeTests</c> checks that it matches the page, and runs it.</summary>
public static class HostedCounterExample
{
    public static WebApplication Build(string[] args)
    {
        // docs/guide/hosting.md: hosted
        var builder = WebApplication.CreateBuilder(args);
        builder.Services.AddRaft(raft => raft
            .AddGroup<Counter>("counter")
            .AddDictionary<string, decimal>("prices")
            .AddLocks());

        var app = builder.Build();
        app.MapRaft();
        app.MapPost("/add/{number:int}", (int number, IRaftGroup counter) => counter.ApplyAsync(new Add(number)));
        app.MapPut("/prices/{item}/{price}", (string item, decimal price, IReplicatedDictionary<string, decimal> prices) =>
            prices.SetAsync(item, price));
        app.MapGet("/prices/{item}", async (string item, IReplicatedDictionary<string, decimal> prices) =>
            await prices.GetAsync(item) is { } found ? Results.Ok(found.Value) : Results.NotFound());
        app.MapPost("/report", async (CoordinationClient locks) =>
        {
            await using var held = await locks.AcquireAsync("report");
            return held is null ? Results.Conflict() : Results.Ok(held.Token); // Do the exclusive work here.
        });

        // docs/guide/hosting.md: end
        return app;
    }
}
