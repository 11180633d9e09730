using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Raft;
using Raft.Hosting;
using Raft.Locks;
using Shop;

var builder = WebApplication.CreateBuilder(args);
var cluster = builder.Configuration.GetSection("Cluster");
var seeds = cluster["Seeds"]!.Split(',').Select(seed => $"akka.tcp://shop@{seed}");

var lease = new RaftLeaseOption();
builder.Services.AddRaft(raft => raft
    .AddGroup<Warehouse>("stock")
    .AddOutboxActor<HoldExpired, Notifier>()
    .AddLocks()
    .AddAkkaLease(lease)
    .AddSplitBrainResolver());

// Not recommended; the guide compares both ways.
if (cluster.GetValue<bool>("SharesActorSystem"))
{
    builder.Services.AddRaft(raft => raft.UseApplicationActorSystem("shop"));
}

builder.Services.AddAkka("shop", akka => akka
    .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory())
    .WithRemoting(cluster["Host"]!, cluster.GetValue<int>("Port"))
    // The first seed forms a second cluster if the others do not respond in time. Akka's 5 s are too few on a busy machine.
    .AddHocon("akka.cluster.seed-node-timeout = 30s", HoconAddMode.Prepend)
    .WithClustering(new ClusterOptions { SeedNodes = [.. seeds] })
    .WithAkkaClusterReadinessCheck()
    .WithShardRegion<Cart>(
        "carts",
        (_, registry, _) => _ => Props.Create<Cart>(registry.Get<Warehouse>()),
        HashCodeMessageExtractor.Create(20, message => (message as CartRequest)?.Cart),
        new ShardOptions { StateStoreMode = StateStoreMode.DData })
    .WithSingleton<Restocker>(
        "restocker",
        (_, registry, _) => Props.Create<Restocker>(registry.Get<Warehouse>()),
        new ClusterSingletonOptions { LeaseImplementation = lease },
        createProxyToo: false)
    .WithActors((system, registry) =>
    {
        // A process that is only a client has no server to observe.
        var runtime = RaftRuntime.Of(system);
        var server = runtime.IsClientOnly ? ActorRefs.Nobody : runtime.GetServer("stock");
        var display = system.ActorOf(Props.Create<Display>(registry.Get<Warehouse>(), server), "display");
        registry.Register<Display>(display);
        registry.Register<Notifier>(system.ActorOf(Props.Create<Notifier>(), "notifier"));
    }));

// Operators have this token. raftctl reads it from the same environment variable.
builder.Services.AddAuthorizationBuilder().AddRaftTokenPolicy("operators", builder.Configuration["RAFT_HTTP_TOKEN"]);

var app = builder.Build();
app.MapRaft(operate: "operators");
app.MapHealthChecks("/ready", new() { Predicate = check => check.Tags.Contains("ready") });
app.MapGet("/carts/{cart}/price", (IRequiredActor<Cart> carts, string cart, string item) =>
    Carts.AskAsync(carts.ActorRef, new GetPrice(cart, item)));
app.MapPut("/carts/{cart}/orders/{order}", (IRequiredActor<Cart> carts, string cart, string order, string item) =>
    Carts.AskAsync(carts.ActorRef, new Buy(cart, order, item)));
app.MapPut("/holds/{order}", (IRaftGroup stock, string order, string item) => stock.ApplyAsync(new Hold(order, item)));
app.MapGet("/display", (IRequiredActor<Display> display) => display.ActorRef.Ask<Shown>(new Look(), TimeSpan.FromSeconds(3)));
app.MapGet("/inventory", (IRaftGroup stock) => stock.ReadAsync(new GetInventory()));
app.Run();
