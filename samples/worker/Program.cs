using Raft;
using Raft.Hosting;
using Samples.Worker;

if (args is not [("1" or "2" or "3") and var server])
{
    Console.Error.WriteLine("Say which of the three workers this process is: 1, 2 or 3.");
    return 2;
}

var builder = Host.CreateApplicationBuilder();
builder.Logging.SetMinimumLevel(LogLevel.Warning);
builder.Configuration["Raft:ServerId"] = server;
builder.Configuration["Raft:Servers"] = "1@127.0.0.1:4081,2@127.0.0.1:4082,3@127.0.0.1:4083";
builder.Configuration["Raft:Storage:Directory"] = $"data/{server}";
builder.Services.AddRaft(raft => raft.AddGroup<Jobs>("jobs"));
builder.Services.AddHostedService(services => new Worker(server, services.GetRequiredService<IRaftGroup>()));
await builder.Build().RunAsync();
return 0;
