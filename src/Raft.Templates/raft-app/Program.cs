using System.Security.Claims;
using Raft;
using Raft.Hosting;
using Raft.Messages;
using RaftApp;

// dotnet run starts one local server, and the launch profiles n1, n2 and n3 start three. A deployment lists its servers in
// appsettings.Production.json, and selects each process's own with --Raft:ServerId n1.
var builder = WebApplication.CreateBuilder(args);
builder.Services.AddRaft(raft => raft.AddGroup<Counters>("counters"));

var app = builder.Build();

// A failed command or query becomes problem details: 503 if it was not applied, and 504 if it may have been. Give your
// handlers' exceptions their statuses with errors => errors.Map<NotFoundException>(404).
app.UseRaftProblemDetails();

// The dashboard is at /raft, and health at /raft/health. Outside Development, pass the policies that may use them.
app.MapRaft();

// Replicates a command. The client finds the leader and retries until the command completes. The command is applied only
// once. With the header Idempotency-Key, a repeated HTTP request is applied only once too, and gets the first response.
app.MapPost("/counters/{name}", (string name, HttpContext http, IRaftGroup counters) =>
    counters.ApplyAsync(new Increment(name), IdempotencyKeyOf(http), http.RequestAborted));

// A linearizable query: the result reflects every command that completed before the query started.
app.MapGet("/counters/{name}", (string name, IRaftGroup counters) => counters.ReadAsync(new GetCount(name)));

// Returns the ID of the current leader.
app.MapGet("/leader", async (RaftClient client) =>
{
    var leader = (await client.RequestAsync<LeaderInfo>(new GetLeader())).LeaderId;
    return leader.IsNone ? Results.Text("no leader yet", statusCode: 503) : Results.Text(leader.Value);
});

Console.WriteLine($"Server {builder.Configuration["Raft:ServerId"] ?? "local"} is process {Environment.ProcessId}.");
app.Run();

// The user's ID is part of the key, so that no user can fetch another's result. Anonymous callers share their keys.
static string? IdempotencyKeyOf(HttpContext http)
{
    if (http.Request.Headers["Idempotency-Key"].ToString() is not { Length: > 0 } key)
    {
        return null;
    }

    var user = http.User.Identity?.IsAuthenticated == true
        ? http.User.FindFirstValue(ClaimTypes.NameIdentifier) ?? throw new InvalidOperationException("The user has no ID claim.")
        : string.Empty;
    return $"{Uri.EscapeDataString(user)}/{key}";
}
