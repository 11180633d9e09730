using Raft.Hosting;

var builder = DistributedApplication.CreateBuilder(args);
builder.AddRaftGroup<Projects.Stock>("stock", servers: 3, firstPort: 4151);
builder.Build().Run();
