using Akka.Actor;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Raft.Collections;
using Raft.Hosting;
using Raft.Messages;

namespace Raft.Benchmarks.Distance;

/// <summary>An application with a dictionary, which it serves at the same routes as the host serves its keys.</summary>
internal static class DictionaryApplication
{
    private const string Group = "collections";

    public static async Task<int> RunAsync()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning);

        // Only the size limits differ from the defaults, which would refuse the large values.
        builder.Configuration["Raft:Admission:MaxCommandBytes"] = "1MiB";
        builder.Services.AddRaft(static raft => raft.AddDictionary<string, byte[]>("files"));
        var app = builder.Build();
        app.MapGet("/status", static async ([FromKeyedServices(Group)] RaftClient client) =>
            new { Leader = (await client.RequestAsync<LeaderInfo>(new GetLeader())).LeaderId.Value });
        app.MapPut("/quota", static (IReplicatedDictionary<string, byte[]> files) => files.SetQuotaAsync(2L << 30));
        app.MapPut("/kv/{key}", static async (string key, HttpRequest request, IReplicatedDictionary<string, byte[]> files) =>
        {
            var value = new byte[request.ContentLength ?? 0];
            await request.Body.ReadExactlyAsync(value);
            await files.SetAsync(key, value);
        });
        app.MapGet("/kv/{key}", static async (string key, IReplicatedDictionary<string, byte[]> files) =>
            await files.GetAsync(key) is { } entry ? Results.Bytes(entry.Value) : Results.NotFound());
        app.MapGet("/health/ready", static async (RaftRuntime runtime) =>
        {
            // A read would not show this, because the client takes it to another server.
            var leader = await runtime.GetClient(Group).RequestAsync<RaftStatus>(new GetStatus { MayBeForwarded = true });
            var own = await runtime.GetServer(Group).Ask<object>(new GetStatus(), TimeSpan.FromSeconds(10));
            return own is RaftStatus status && status.LastApplied >= leader.CommitIndex ? Results.Ok() : Results.StatusCode(503);
        });
        app.MapGet("/watch", static async (HttpContext context, IReplicatedDictionary<string, byte[]> files) =>
        {
            var now = (await files.GetAllAsync()).Version;
            await context.Response.WriteAsync("started\n");
            await foreach (var change in files.WatchAfterAsync(now, context.RequestAborted))
            {
                await context.Response.WriteAsync($"{Convert.ToBase64String(change.Value ?? [])}\n");
            }
        });
        await app.RunAsync(builder.Configuration["Host:HttpUrl"]);
        return 0;
    }
}
