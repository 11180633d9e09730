using System.Net;
using System.Threading.RateLimiting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Raft.Collections;
using Raft.Hosting;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.AspNetCore.RateLimiting;

/// <summary>Tests a replicated limiter together with a built-in one, in ASP.NET Core's middleware.</summary>
[Trait("Category", LongTest.Category)]
public sealed class RateLimitMiddlewareTests
{
    private const int LocalLimit = 6;

    private static readonly TimeSpan Window = TimeSpan.FromHours(1);

    [Theory]
    [InlineData("local", "shared")]
    [InlineData("shared", "local")]
    [InlineData("chained", "none")]
    [InlineData(null, "chained")]
    public async Task Request_takes_one_permit_of_the_built_in_limiter(string? global, string policy)
    {
        var builder = TestApplication.CreateBuilder("Production");
        builder.Services.AddRaft(static raft => raft.AddDictionary<string, long>("requests").UseTemporaryServer());
        builder.Services.AddRateLimiter(limits =>
        {
            limits.GlobalLimiter = global is null ? null : PartitionedRateLimiter.Create(PartitionOf(global));
            limits.AddPolicy("api", PartitionOf(policy));
        });
        await using var app = builder.Build();
        app.UseRateLimiter();
        app.MapGet("/", static () => "ok").RequireRateLimiting("api");
        await app.StartAsync();
        await app.Services.GetRequiredService<IReplicatedDictionary<string, long>>().GetAsync("wait for a leader");
        using var http = new HttpClient();

        for (var request = 1; request <= LocalLimit + 1; request++)
        {
            using var response = await http.GetAsync(new Uri(app.Urls.Single()));

            Assert.Equal(request <= LocalLimit ? HttpStatusCode.OK : HttpStatusCode.ServiceUnavailable, response.StatusCode);
        }
    }

    private static Func<HttpContext, RateLimitPartition<string>> PartitionOf(string kind) =>
        context => kind == "none" ? RateLimitPartition.GetNoLimiter("ann") : RateLimitPartition.Get("ann", _ => kind switch
        {
            "local" => CreateLocal(),
            "shared" => CreateShared(context),
            _ => RateLimiter.CreateChained(CreateLocal(), CreateShared(context)),
        });

    private static FixedWindowRateLimiter CreateLocal() => new(new() { PermitLimit = LocalLimit, Window = Window });

    private static ReplicatedRateLimiter CreateShared(HttpContext context) => new(
        context.RequestServices.GetRequiredService<IReplicatedDictionary<string, long>>(), "ann",
        new() { PermitLimit = 100, Window = Window, RefusesDuringOutage = true });
}
