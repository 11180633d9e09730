using Akka.Configuration;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Raft.Hosting;
using Raft.Locks;

namespace Raft.Tests.Processes.Applications;

/// <summary>
/// A typical application without any shutdown configuration, run in a child process. Its services are registered in the worst
/// order, which is the order of <c>dotnet new worker</c>: the service that holds a lock comes before the actor system.
/// </summary>
internal static class InvoiceApplication
{
    /// <summary>Returns the options for a process that runs one server of the application.</summary>
    /// <param name="number">The server's zero-based number.</param>
    /// <param name="ports">The Raft ports of all servers.</param>
    /// <param name="http">The URL on which the process accepts invoices.</param>
    /// <param name="directory">The working directory.</param>
    /// <param name="hasOwnSystem">Whether the server has its own actor system.</param>
    public static HostOptions Options(int number, int[] ports, Uri http, string directory, bool hasOwnSystem)
    {
        var servers = string.Join(", ", ports.Select(
            static (port, other) => $$"""{ id = n{{other}}, address = "akka.tcp://raft@127.0.0.1:{{port}}" }"""));
        return new HostOptions
        {
            Id = $"n{number}",
            Assembly = "Raft.Tests.dll",
            ProgramDirectory = AppContext.BaseDirectory,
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

        // On a busy machine, starting three processes may take longer than the default request timeout, which would fail the
        // service.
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

    /// <summary>Holds a lock while it runs, and writes to the group during shutdown.</summary>
    private sealed class InvoiceService(CoordinationClient coordination) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            await using var held = await coordination.AcquireAsync(
                "writer", Timeout.InfiniteTimeSpan, cancellationToken: stoppingToken);
            Console.WriteLine("writes");
            var stopped = new TaskCompletionSource();
            await using var registration = stoppingToken.Register(stopped.SetResult);
            await stopped.Task;
            var count = await coordination.AddAsync("last words", 1, CancellationToken.None);
            Console.WriteLine($"last words {count}, held {held!.IsHeld}");
        }
    }
}
