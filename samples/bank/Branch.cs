using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Raft.Hosting;

namespace ShardedBank;

/// <summary>One process of the bank: an Akka.Cluster member, a Raft server and an HTTP endpoint.</summary>
public sealed record Branch(string Id, string Host, int ClusterPort, int RaftPort, int HttpPort)
{
    // Short timeouts move the accounts of a dead process to another node quickly. If an account ever runs twice, the Raft
    // group rejects the writes of the stale instance.
    private const string Times = """
        akka.remote { retry-gate-closed-for = 500ms, use-passive-connections = off, log-remote-lifecycle-events = off }
        akka.cluster {
          gossip-interval = 300ms
          leader-actions-interval = 300ms
          split-brain-resolver { stable-after = 3s, down-all-when-unstable = off }
          sharding { retry-interval = 500ms, entity-restart-backoff = 1s, shard-failure-backoff = 1s }
        }
        """;

    public Uri Http => new($"http://{Host}:{HttpPort}");

    private string RaftAddress => $"akka.tcp://raft@{Host}:{RaftPort}";

    /// <summary>
    /// Returns the settings of this branch's Raft server. A real application would keep them in appsettings.json.
    /// </summary>
    public string RaftSettings(IReadOnlyList<Branch> all) => $$"""
        raft.server-id = {{Id}}
        raft.servers = [{{string.Join(", ", all.Select(
            static branch => $"{{ id = {branch.Id}, address = \"{branch.RaftAddress}\" }}"))}}]
        raft.storage.directory = data
        """;

    public WebApplication Build(
        IReadOnlyList<Branch> all,
        string hocon = "raft {}",
        Action<AkkaConfigurationBuilder>? beforeAccounts = null,
        SqlFile? sql = null)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls(Http.ToString());
        builder.Logging.SetMinimumLevel(LogLevel.Warning);

        builder.Services.AddHealthChecks();
        if (sql is null)
        {
            // This call replaces a database.
            builder.Services.AddRaft(raft => raft.AddHocon(RaftSettings(all)).AddHocon(hocon).AddPersistence());

            // The dashboard shows the servers to anyone who can reach the branch. The accounts' events need the token.
            builder.Services.AddAuthorizationBuilder()
                .AddPolicy("anyone", static policy => policy.RequireAssertion(static _ => true))
                .AddRaftTokenPolicy("operators", builder.Configuration["RAFT_HTTP_TOKEN"]);
        }

        builder.Services.AddAkka("bank", akka =>
        {
            akka.ConfigureLoggers(static loggers => loggers.ClearLoggers().AddLoggerFactory())
                .AddHocon(Times, HoconAddMode.Prepend)
                .WithRemoting(Host, ClusterPort)
                .WithClustering(new ClusterOptions
                {
                    SeedNodes = [.. all.Select(static branch => $"akka.tcp://bank@{branch.Host}:{branch.ClusterPort}")],
                });
            if (sql is not null)
            {
                akka.AddHocon(sql.AsDefault, HoconAddMode.Prepend);
            }

            beforeAccounts?.Invoke(akka);
            akka.WithShardRegion<Account>(
                "accounts",
                static (system, _) => name => Props.Create<Account>(name, ClusterSharding.Get(system).ShardRegion("accounts")),
                HashCodeMessageExtractor.Create(30, static message => (message as IToAccount)?.Account),
                new ShardOptions
                {
                    StateStoreMode = StateStoreMode.DData,
                    RememberEntities = true,
                    RememberEntitiesStore = RememberEntitiesStore.Eventsourced,
                });
        });

        var app = builder.Build();
        if (sql is null)
        {
            app.MapRaft(read: "anyone", operate: "operators");
        }

        app.MapHealthChecks("/ready", new() { Predicate = static check => check.Tags.Contains("ready") });
        app.MapGet("/accounts/{name}", (string name) => AskAsync(new GetStatement(name)));
        app.MapPost("/deposits", async (Deposit deposit) => deposit is { Id: not null, Account.Length: > 0, Amount: > 0 }
            ? await AskAsync(deposit)
            : Results.BadRequest("A deposit has an id, an account, and an amount above zero."));
        app.MapPost("/transfers", async (Transfer transfer) =>
            transfer is { Id: not null, Account.Length: > 0, To.Length: > 0, Amount: > 0 } && transfer.To != transfer.Account
                ? await AskAsync(transfer)
                : Results.BadRequest("A transfer has an id, two accounts, and an amount above zero."));
        return app;

        async Task<IResult> AskAsync(IToAccount message)
        {
            var accounts = await app.Services.GetRequiredService<IRequiredActor<Account>>().GetAsync();
            try
            {
                return Results.Ok(await accounts.Ask(message, TimeSpan.FromSeconds(2)));
            }
            catch (AskTimeoutException)
            {
                return Results.Text("The account has not responded. Send the same request again.", statusCode: 504);
            }
        }
    }
}
