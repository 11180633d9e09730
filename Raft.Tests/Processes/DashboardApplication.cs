using System.Collections.Concurrent;
using Akka.Hosting;
using Akka.Persistence;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Raft.Hosting;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>An application with one server and every kind of data, for the dashboard's tests.</summary>
internal sealed class DashboardApplication : IAsyncDisposable
{
    public const string ReaderToken = "the-token-of-a-reader";
    public const string OperatorToken = "the-token-of-an-operator";

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private readonly TemporaryDirectory _directory = new();
    private readonly WebApplication _app;
    private volatile bool _deliversMail;

    private DashboardApplication(bool needsToken)
    {
        var builder = WebApplication.CreateBuilder(
        [
            "--environment=Development", "--urls=http://127.0.0.1:0", "--Raft:Group=shop", "--Raft:ServerId=n1",
            $"--Raft:Servers=n1@127.0.0.1:{HostGroup.FreePorts(1)[0]}", $"--Raft:Storage:Directory={_directory["data"]}",
        ]);
        builder.Logging.ClearProviders();
        builder.Services.AddAkka("shop", static _ => { }).AddRaft(raft => raft
            .AddHocon("akka.loglevel = OFF, raft.admission.max-command-bytes = 1MiB")
            .AddGroup<Shop>("shop")
            .AddOutboxHandler<Receipt>(DeliverAsync, new() { MaxAttempts = 1 })
            .AddLocks()
            .AddDictionary<string, string>("flags")
            .AddDictionary<string, int>("limits")
            .AddPersistence());
        builder.Services.AddAuthorizationBuilder()
            .AddRaftTokenPolicy("readers", ReaderToken)
            .AddRaftTokenPolicy("operators", OperatorToken);
        _app = builder.Build();
        _app.Use((context, next) => Intercepts.TryGetValue(context.Request.Path.Value!.Split('/')[^1], out var intercept)
            ? intercept(context, next)
            : next(context));
        _app.MapRaft(read: needsToken ? "readers" : null, operate: needsToken ? "operators" : null);
    }

    /// <summary>Middleware that stands for a faulty network or proxy, by the last segment of a request's path.</summary>
    public ConcurrentDictionary<string, Func<HttpContext, RequestDelegate, Task>> Intercepts { get; } = new();

    public ConcurrentQueue<string> Delivered { get; } = new();

    public IServiceProvider Services => _app.Services;

    public Uri Root => new($"{_app.Urls.Single()}/raft/");

    public static async Task<DashboardApplication> StartAsync(bool needsToken = false)
    {
        var application = new DashboardApplication(needsToken);
        await application._app.StartAsync();
        await application.ApplyAsync(new Write("first", "note"));
        return application;
    }

    public async Task ApplyAsync(params IEnumerable<IRaftCommand> commands)
    {
        foreach (var command in commands)
        {
            await Services.GetRequiredService<RaftRuntime>().GetClient("shop").ApplyAsync(command, Timeout);
        }
    }

    /// <summary>Stores an event and a snapshot of an entity.</summary>
    public Task PersistAsync(string entity, string text, int snapshotLength = 0) => Services.GetRequiredService<ActorSystem>()
        .ActorOf(Props.Create(() => new Diary(entity, snapshotLength))).Ask(text, Timeout);

    /// <summary>Returns the IDs in a list of timers or messages.</summary>
    public async Task<string[]> ListAsync(string path)
    {
        using var http = new HttpClient();
        var list = System.Text.Json.Nodes.JsonNode.Parse(await http.GetStringAsync(new Uri(Root, path)))!;
        return [.. list["groups"]![0]!["next"]!.AsArray().Select(static item => (string)item!["id"]!)];
    }

    /// <summary>Lets messages be delivered. Until then, each is parked at its first attempt.</summary>
    public void FixMail() => _deliversMail = true;

    public async ValueTask DisposeAsync()
    {
        await _app.StopAsync();
        await _app.DisposeAsync();
        _directory.Dispose();
    }

    private Task DeliverAsync(OutboxMessage<Receipt> message, CancellationToken cancellationToken)
    {
        Delivered.Enqueue(_deliversMail ? message.Body.Customer : throw new IOException("the mail server refused it"));
        return Task.CompletedTask;
    }

    internal sealed record Write(string Key, string Text) : IRaftCommand;

    internal sealed record Count(string Key, int Units) : IRaftCommand;

    internal sealed record Item(int Units);

    internal sealed record Plan(string Name) : IRaftCommand;

    internal sealed record Mail(string Customer) : IRaftCommand;

    internal sealed record Receipt(string Customer);

    internal sealed class Notebook
    {
        public Table<string, string> Notes { get; } = new();

        public Table<string, Item> Stock { get; } = new();
    }

    internal sealed class Shop : TypedStateMachine<Notebook>
    {
        public Shop()
        {
            Command<Write>(write => State.Notes.Add(write.Key, write.Text));
            Command<Count>(count => State.Stock[count.Key] = new Item(count.Units));
            Command<Plan>(static (plan, context) => context.Schedule(plan.Name, TimeSpan.FromDays(1), new Mail("ann")));
            Command<Mail>(static (mail, context) => context.Send(new Receipt(mail.Customer), mail.Customer));
        }
    }

    private sealed class Diary : ReceivePersistentActor
    {
        private IActorRef _requester = ActorRefs.Nobody;

        public Diary(string id, int snapshotLength)
        {
            PersistenceId = id;
            Command<string>(text =>
            {
                _requester = Sender;
                Persist(new Receipt(text), _ => SaveSnapshot(new Receipt(text.PadRight(snapshotLength))));
            });
            Command<SaveSnapshotSuccess>(saved => _requester.Tell(saved));
        }

        public override string PersistenceId { get; }
    }
}
