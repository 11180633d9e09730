using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Raft.AspNetCore.Requests;
using Raft.Collections;
using Raft.Hosting;

namespace Raft.Tests.AspNetCore;

/// <summary>Tests that the routes of <c>MapRaft</c> share a memory budget, as those of the host do.</summary>
public sealed class ApplicationMemoryTests
{
    [Fact]
    public async Task Large_response_is_refused_while_the_budget_is_used_up()
    {
        const int Bytes = 32 << 20;
        const string Path = "/raft/kv?dictionary=texts&values=true";
        var budget = new MemoryBudget(Bytes);
        var builder = TestApplication.CreateBuilder(Environments.Production);
        builder.Services.AddSingleton(budget)
            .AddRaft(static raft => raft.AddDictionary<string, string>("texts").UseTemporaryServer());
        builder.Services.AddAuthorizationBuilder().AddPolicy("all", static policy => policy.RequireAssertion(static _ => true));
        await using var app = builder.Build();
        app.MapRaft(operate: "all");
        await app.StartAsync();
        var texts = app.Services.GetRequiredService<IReplicatedDictionary<string, string>>();
        await Task.WhenAll(Enumerable.Range(0, 10).Select(key => texts.SetAsync($"{key}", new string('a', 50_000))));

        Assert.True(budget.TryReserve(Bytes));
        var refused = await app.GetAsync(Path);
        budget.Return(Bytes);

        Assert.Equal(503, refused.Status);
        Assert.Contains("other large requests", (string?)refused.Body["error"], StringComparison.Ordinal);

        // Together these exceed the budget, so each must have returned its share.
        for (var request = 0; request < 70; request++)
        {
            Assert.Equal(200, (await app.GetAsync(Path)).Status);
        }
    }
}
