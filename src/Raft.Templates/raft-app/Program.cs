using Raft;
using Raft.Hosting;
using Raft.Messages;
using RaftApp;

// dotnet run starts one local server, and the launch profiles n1, n2 and n3 start three. A deployment lists its servers in
// appsettings.Production.json, and selects each process's own with --Raft:ServerId n1.
var builder = WebApplication.CreateBuilder(args);
builder.Services.AddRaft(raft => raft.AddGroup<Counters>("counters"));

var app = builder.Build();

// A failed command or query becomes problem details: 503 if it was not applied, and 504 if it may have been. Pass the
// exception types that your handlers throw on purpose, to return their messages with 422.
app.UseRaftProblemDetails();

// The dashboard is at /raft, and health at /raft/health. Outside Development, pass the policies that may use them.
app.MapRaft();

// Replicates a command. The client finds the leader and retries until the command completes. The command is applied only
// once.
app.MapPost("/counters/{name}", (string name, IRaftGroup counters) => counters.ApplyAsync(new Increment(name)));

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
