using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Raft.Benchmarks.Processes;
using Raft.Hosting;
using Raft.Messages;

namespace Raft.Benchmarks.Availability;

/// <summary>
/// A web application with a state machine that can be slow or blocked. It has the host's routes that the benchmarks use, and
/// sends each write once.
/// </summary>
internal static class ApplicationNode
{
    /// <summary>The ways to start a server. Only the first has the operator's routes.</summary>
    public static readonly string[] Ways = ["AddRaft", "UseApplicationActorSystem", "RaftRuntime", "RaftSystem"];

    private const string Group = "kv";
    private const int BlockedWorkItems = 500;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMinutes(1);

    public static string[] CommandOf(string way) => [ProcessGroup.BenchmarkExecutable, "application-node", way];

    public static async Task<int> RunAsync(string way, string file)
    {
        var config = ConfigurationFactory.ParseString($"""
            {await File.ReadAllTextAsync(file)}
            raft.apply-on-follower = forward
            # One experiment needs a long replay.
            raft.snapshots.threshold-apply-time = 0s
            """);
        using var gate = new ManualResetEventSlim(initialState: true);
        var builder = WebApplication.CreateSlimBuilder();
        builder.Configuration["Raft:AutoInit"] = "true";
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.Services.AddAuthorizationBuilder().AddPolicy("all", static policy => policy.RequireAssertion(static _ => true));
        var findServer = Start(way, builder.Services, config, () => new Sleeper(gate));
        var app = builder.Build();
        var server = new Lazy<IActorRef>(() => findServer(app.Services));
        if (way == Ways[0])
        {
            app.MapRaft(prefix: "", read: "all", operate: "all");
        }
        else
        {
            app.MapGet("/status", async () => await AskAsync(new GetStatus()) is RaftStatus status
                ? Results.Ok(new { Leader = status.LeaderId.Value, status.Term })
                : Results.InternalServerError());
        }

        app.MapPut("/kv/a", async (byte milliseconds = 0) =>
            await AskAsync(new Apply(new[] { milliseconds })) is Applied ? Results.Ok() : Results.InternalServerError());
        app.MapPut("/block", () =>
        {
            gate.Reset();
            server.Value.Tell(new Read(new byte[1]), ActorRefs.Nobody);
        });
        app.MapPut("/unblock", gate.Set);
        app.MapPut("/block-pool", (int seconds) => BlockPool(TimeSpan.FromSeconds(seconds)));
        await app.RunAsync(config.GetString("host.http-url"));
        return 0;

        Task<object> AskAsync(IRaftRequest request) => server.Value.Ask<object>(request, RequestTimeout);
    }

    /// <summary>Starts or registers the server, and returns how to find it once the application runs.</summary>
    private static Func<IServiceProvider, IActorRef> Start(
        string way, IServiceCollection services, Config config, Func<Sleeper> create)
    {
        switch (way)
        {
            case "AddRaft":
                services.AddRaft(Configure);
                return static provider => provider.GetRequiredService<RaftRuntime>().GetServer(Group);
            case "UseApplicationActorSystem":
                services.AddAkka("raft", akka => akka.AddHocon(config, HoconAddMode.Prepend));
                services.AddRaft(raft => Configure(raft.UseApplicationActorSystem("raft")));
                return static provider => provider.GetRequiredService<RaftRuntime>().GetServer(Group);
            case "RaftRuntime":
                var runtime = RaftRuntime.Start(Configure);
                return _ => runtime.GetServer(Group);
            default:
                var server = RaftSystem.Create("raft", config).StartRaft(create);
                return _ => server;
        }

        void Configure(RaftBuilder raft) => raft.AddHocon(config).AddGroup(Group, create);
    }

    /// <summary>Starves the thread pool: each thread that it adds takes another work item that blocks.</summary>
    private static void BlockPool(TimeSpan duration)
    {
        var end = Environment.TickCount64 + (long)duration.TotalMilliseconds;
        for (var count = 0; count < BlockedWorkItems; count++)
        {
            ThreadPool.QueueUserWorkItem(_ => Thread.Sleep((int)Math.Max(0, end - Environment.TickCount64)));
        }
    }

    /// <summary>A command takes as many milliseconds as its first byte says, and a query waits for the gate.</summary>
    private sealed class Sleeper(ManualResetEventSlim gate) : IStateMachine
    {
        public object? Apply(in Command command)
        {
            Thread.Sleep(command.Bytes.Span[0]);
            return null;
        }

        public object? Query(object query)
        {
            gate.Wait();
            return null;
        }

        public IStateMachineSnapshot TakeSnapshot() => new StreamSnapshot(static stream => stream.WriteByte(0));

        public IStateMachineRestore BeginRestore() => StreamRestore.Of(static stream => stream.ReadByte(), static _ => { });
    }
}
