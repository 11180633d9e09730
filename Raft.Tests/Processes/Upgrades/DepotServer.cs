using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;
using Raft.Tests.AspNetCore;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes.Upgrades;

/// <summary>Runs test/Applications/depot in the test's process, as the only server of its cluster.</summary>
internal sealed class DepotServer : IAsyncDisposable
{
    private readonly ErrorLog _log = new();
    private readonly WebApplication _app;

    private DepotServer(DateTimeOffset? time, string directory, string id, string[] settings)
    {
        var builder = TestApplication.CreateBuilder(
            "Production",
            [
                $"ServerId={id}", $"Servers={id}@127.0.0.1:0", $"Storage:Directory={directory}",

                // On a busy machine, the server would otherwise replace the recorded snapshots, or take itself for stalled.
                "Snapshots:ThresholdApplyTime=0s", "Journal:StallTimeout=1m", "Transactions:Timeout=1m", .. settings,
            ]);
        builder.Configuration["Depot:IsRepaired"] = "true";
        builder.Configuration["Depot:Hocon"] = time is { } shown ? ShiftedScheduler.SettingsFor(shown) : null;
        builder.Logging.AddProvider(_log);
        _app = DepotSample.DepotApplication.Build(builder);
    }

    public DepotClient Client { get; private set; } = null!;

    /// <summary>The errors that the server has logged, such as for a file that it has set aside or done without.</summary>
    public IEnumerable<string> Errors => _log.Lines;

    /// <summary>Starts a server with further settings of the section <c>Raft</c>, such as <c>Backup:Url=none</c>.</summary>
    public static async Task<DepotServer> StartAsync(
        DepotRecording recording, string directory, string id, params string[] settings)
    {
        var server = new DepotServer(recording.FindOpeningTime(), directory, id, settings);
        try
        {
            await server._app.StartAsync();
            server.Client = new DepotClient(new Uri(server._app.Urls.Single()));
            return server;
        }
        catch
        {
            await server._app.DisposeAsync();
            throw;
        }
    }

    /// <summary>Waits until the server is ready, and its tables have the newest version. Fails at its first error.</summary>
    public Task AwaitReadinessAsync() => Poll.ReadUntilAsync(
        async () =>
        {
            Assert.True(!Errors.Any(), string.Join('\n', Errors));
            return await Client.TrySendAsync("GET /raft/health/ready") is { Status: not 200 } unready
                ? unready.Text
                : $"{(await Client.StatusAsync("orders"))["stateMachineVersion"]}";
        },
        static version => version == "1");

    /// <summary>Runs a command of <c>raftctl</c> against the server, requires it to succeed, and returns its output.</summary>
    public async Task<string> RunAsync(params string[] arguments)
    {
        var (code, output, error) = await HostCommands.RunAsync([.. arguments, Client.Url]);
        Assert.True(code == 0, $"{string.Join(' ', arguments)} exited with {code}: {output} {error}");
        return output;
    }

    /// <summary>Repeats recorded requests, and requires the recorded responses.</summary>
    public async Task AssertResponsesAsync(JsonObject recorded)
    {
        Assert.NotEmpty(recorded);
        foreach (var (request, response) in recorded)
        {
            AssertHas(response, await Client.ReadAsync(request), request);
        }
    }

    /// <summary>Requires two values to be equal, except that a later release may add properties to an object.</summary>
    public static void AssertHas(JsonNode? recorded, JsonNode? actual, string path)
    {
        if (recorded is JsonObject properties && actual is JsonObject)
        {
            foreach (var (name, value) in properties)
            {
                AssertHas(value, actual[name], $"{path} {name}");
            }
        }
        else if (recorded is JsonArray items && actual is JsonArray actualItems && items.Count == actualItems.Count)
        {
            for (var i = 0; i < items.Count; i++)
            {
                AssertHas(items[i], actualItems[i], $"{path} [{i}]");
            }
        }
        else
        {
            Assert.True(JsonNode.DeepEquals(recorded, actual), $"{path}\nrecorded: {recorded}\nactual:   {actual}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        Client.Dispose();
        await _app.StopAsync();
        await _app.DisposeAsync();
    }

    private sealed class ErrorLog : ILoggerProvider, ILogger
    {
        public ConcurrentQueue<string> Lines { get; } = new();

        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Error;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (IsEnabled(logLevel))
            {
                Lines.Enqueue($"{formatter(state, exception)} {exception}");
            }
        }

        public void Dispose()
        {
        }
    }
}
