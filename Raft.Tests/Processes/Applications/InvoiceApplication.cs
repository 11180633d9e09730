using Akka.Configuration;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Raft.Coordination.Client;
using Raft.Hosting;

namespace Raft.Tests.Processes.Applications;

/// <summary>
/// What a test's process runs: an application as its users write it, with nothing said of how it stops. Its services stand in
/// the worst order, which is that of <c>dotnet new worker</c>: the one that holds a lock comes before the actor system.
/// </summary>
internal static class InvoiceApplication
{
    /// <summary>How a process is started that runs one server of the application.</summary>
    /// <param name="number">Which one, from 0 on.</param>
    /// <param name="ports">Where the servers listen for one another.</param>
    /// <param name="http">Where it listens for invoices.</param>
    /// <param name="directory">Its directory.</param>
    /// <param name="hasOwnSystem">Whether the server has an actor system of its own.</param>
    public static HostOptions Options(int number, int[] ports, Uri http, string directory, bool hasOwnSystem)
    {
        var servers = string.Join(", ", ports.Select(
            static (port, other) => $$"""{ id = n{{other}}, address = "akka.tcp://raft@127.0.0.1:{{port}}" }"""));
        return new HostOptions
        {
            Id = $"n{number}",
            Assembly = "Raft.Tests.dll",
            Program = AppContext.BaseDirectory,
            Command = "application",
            Directory = directory,
            Http = http,
            Configuration = $$"""
                raft { group = invoices, server-id = n{{number}}, servers = [{{servers}}], storage.directory = "./data" }
                akka { loglevel = WARNING, actor.provider = remote }
                application { url = "{{http}}", own-system = {{(hasOwnSystem ? "on" : "off")}} }
                """,
        };
    }

    public static async Task<int> RunAsync(string file)
    {
        var config = ConfigurationFactory.ParseString(await File.ReadAllTextAsync(file));
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.Services.AddHostedService<InvoiceService>();

        // A busy machine may take longer over the start of three processes than a request may take, and the service would fail.
        var settings = new CoordinationSettings { RequestTimeout = TimeSpan.FromMinutes(1) };
        builder.Services.AddRaft(raft => raft.AddHocon(config).AddLocks("invoices", settings));
        if (!config.GetBoolean("application.own-system"))
        {
            builder.Services.AddRaft(static raft => raft.UseApplicationActorSystem("raft")).AddAkka("raft", static _ => { });
        }

        var app = builder.Build();
        app.Urls.Add(config.GetString("application.url"));
        app.MapPost("/invoices", static (CoordinationClient coordination) => coordination.AddAsync("invoices", 1));
        await app.RunAsync();
        return 0;
    }

    /// <summary>Has a lock as long as it runs, and writes to the group until the end.</summary>
    private sealed class InvoiceService(CoordinationClient coordination) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            await using var held = await coordination.AcquireAsync(
                "writer", Timeout.InfiniteTimeSpan, cancellation: stoppingToken);
            Console.WriteLine("writes");
            var stopped = new TaskCompletionSource();
            await using var registration = stoppingToken.Register(stopped.SetResult);
            await stopped.Task;
            var words = await coordination.AddAsync("last words", 1, CancellationToken.None);
            Console.WriteLine($"last words {words}, held {held!.IsHeld}");
        }
    }
}
