using Akka.Event;
using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Raft.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Hosting.Logging;

/// <summary>Tests logging by servers in a dedicated actor system when the application has only an Akka logger.</summary>
public sealed class ServerLoggingTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly RecordedLog _log = new();
    private readonly string _endpoint = $"127.0.0.1:{HostGroup.FreePorts(1)[0]}";

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Server_logs_to_the_application_Akka_logger_when_there_is_no_logging_provider()
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration["Raft:AutoInit"] = "true";
        builder.Configuration.AddInMemoryCollection(
            [new("Raft:ServerId", "a"), new("Raft:Servers", $"a@{_endpoint}"), new("Raft:Storage:Directory", _directory.Path)]);
        builder.Services.AddAkka("application", akka => akka.AddHocon(RecordedLog.Hocon, HoconAddMode.Prepend).AddSetup(_log));
        builder.Services.AddRaft(static raft => raft.AddLocks());

        using var host = builder.Build();
        await host.StartAsync();

        await ExpectServerLogAsync();
        await host.StopAsync();
    }

    [Fact]
    public async Task Warnings_reach_the_console_while_the_application_has_not_started()
    {
        var setup = PreparedServers.SetupOf(
            $"akka.stdout-logger-class = \"{typeof(RecordedConsole).AssemblyQualifiedName}\"", new ApplicationLog());
        using var system = ActorSystem.Create("waiting", setup);

        system.Log.Warning(RecordedConsole.Awaited);

        await ((RecordedConsole)system.Settings.StdoutLogger).Seen.Task.WaitAsync(TimeSpan.FromSeconds(30));
    }

    private Task ExpectServerLogAsync() =>
        Poll.UntilAsync(() => _log.Events.Any(static logged => logged.LogSource.Contains("/user/raft-")));

    private sealed class RecordedConsole : MinimalLogger
    {
        public const string Awaited = "there is no leader";

        public TaskCompletionSource Seen { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        protected override void Log(object message)
        {
            if (message is LogEvent { Message: $"{Awaited} (actor system waiting)" })
            {
                Seen.TrySetResult();
            }
        }
    }
}
