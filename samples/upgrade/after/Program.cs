using Raft;
using Raft.Hosting;
using Samples.Upgrade;

if (args is not [("1" or "2" or "3") and var server])
{
    Console.Error.WriteLine("Say which of the three servers this process is: 1, 2 or 3.");
    return 2;
}

var builder = WebApplication.CreateBuilder();
builder.WebHost.UseUrls($"http://127.0.0.1:509{server}");
builder.Logging.SetMinimumLevel(LogLevel.Warning);
builder.Configuration["Raft:ServerId"] = server;
builder.Configuration["Raft:Servers"] = "1@127.0.0.1:4091,2@127.0.0.1:4092,3@127.0.0.1:4093";
builder.Configuration["Raft:Storage:Directory"] = $"data/{server}";
builder.Services.AddRaft(raft => raft.AddGroup<Shelf>("shelf"));

var app = builder.Build();
app.MapPost("/{item}", (string item, IRaftGroup shelf) => shelf.ApplyAsync(new Put(item)));
app.MapPost("/{item}/{count:long}", (string item, long count, IRaftGroup shelf) => shelf.ApplyAsync(new Put(item, count)));
app.MapGet("/{item}", (string item, IRaftGroup shelf) => shelf.ReadAsync(new GetCount(item)));
await app.RunAsync();
return 0;
