using Microsoft.AspNetCore.Builder;
using Raft.Hosting;
using static Raft.Tests.Documentation.CounterExample;

namespace Raft.Tests.Documentation;

/// <summary>The README's web host. <c>ReadmeTests</c> checks that it matches the README, and runs it.</summary>
public static class HostedCounterExample
{
    public static WebApplication Build(string[] args)
    {
        // README.md: hosted
        var builder = WebApplication.CreateBuilder(args);
        builder.Services.AddRaft(raft => raft
            .AddGroup<Counter>("counter")
            .AddDictionary<string, decimal>("prices")
            .AddLocks());

        var app = builder.Build();
        app.MapRaft();
        app.MapPost("/add/{number:int}", (int number, IRaftGroup counter) => counter.ApplyAsync(new Add(number)));

        // README.md: end
        return app;
    }
}
