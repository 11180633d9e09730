using Raft.Actors.Client;
using Raft.Actors.Protocol;
using Raft.Hosting;
using RaftApp;

// appsettings.json lists the servers. Say which one this process is: --Raft:ServerId 1 --urls http://127.0.0.1:5001
var builder = WebApplication.CreateBuilder(args);
builder.Services.AddRaft(raft => raft.AddGroup("counters", () => new Counters()));

var app = builder.Build();

// A command. The client finds the leader and tries again until the command is done. It is applied once.
app.MapPost("/counters/{name}", (string name, IRaftGroup<string, long> counters) => counters.ApplyAsync(name));

// A query. The answer shows every command that was answered before.
app.MapGet("/counters/{name}", (string name, IRaftGroup<string, long> counters) => counters.ReadAsync<long>(name));

// The server that leads at present.
app.MapGet("/leader", async (RaftClient client) => (await client.RequestAsync<LeaderInfo>(new GetLeader())).LeaderId.Value);

Console.WriteLine($"Server {builder.Configuration["Raft:ServerId"]} is process {Environment.ProcessId}.");
app.Run();
