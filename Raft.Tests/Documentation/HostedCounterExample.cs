using Microsoft.AspNetCore.Builder;
using Raft.Hosting;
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

        // docs/guide/hosting.md: end
        return app;
    }
}
