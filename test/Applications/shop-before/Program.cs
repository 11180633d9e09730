using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Shop;

var builder = WebApplication.CreateBuilder(args);
var cluster = builder.Configuration.GetSection("Cluster");
var seeds = cluster["Seeds"]!.Split(',').Select(seed => $"akka.tcp://shop@{seed}");
builder.Services.AddAkka("shop", akka => akka
    .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory())
    .WithRemoting(cluster["Host"]!, cluster.GetValue<int>("Port"))
    .WithClustering(new ClusterOptions { SeedNodes = [.. seeds] })
    .WithAkkaClusterReadinessCheck()
    .WithShardRegion<Cart>(
        "carts",
        _ => Props.Create<Cart>(),
        HashCodeMessageExtractor.Create(20, message => (message as CartRequest)?.Cart),
        new ShardOptions { StateStoreMode = StateStoreMode.DData }));
builder.Services.AddHealthChecks();

var app = builder.Build();
app.MapHealthChecks("/ready", new() { Predicate = check => check.Tags.Contains("ready") });
app.MapGet("/carts/{cart}/price", (IRequiredActor<Cart> carts, string cart, string item) =>
    Carts.AskAsync(carts.ActorRef, new GetPrice(cart, item)));
app.Run();
