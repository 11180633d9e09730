using Akka.Event;
using Akka.Hosting.Logging;
using Microsoft.Extensions.Logging;
using Raft.Actors.Common.Logging;
using Raft.Hosting;

namespace Raft.Tests.Hosting.Logging;

public sealed class WarningOriginTests
{
    private const string Writer = "akka://raft/system/endpointManager/reliableEndpointWriter-";

    [Theory]
    [InlineData($"{Writer}akka.tcp%3A%2F%2Fraft%40n-2.db%3A4053-1/endpointWriter", "lost", ", peer akka.tcp://raft@n-2.db:4053")]
    [InlineData($"{Writer}akka.ssl.tcp%3A%2F%2Fa%40%5B%3A%3A1%5D%3A1-12", "lost", ", peer akka.ssl.tcp://a@[::1]:1")]
    [InlineData($"{Writer}akka.tcp%3A%2F%2Fraft%40n2%3A4053-1", "lost [akka.tcp://raft@n2:4053]", "")]
    [InlineData("akka.tcp://raft@n1:4053/user/raft-kv/node", "lost", "")]
    public void Peer_is_added_if_only_the_source_names_it(string source, string text, string peer) => Assert.Equal(
        $"{text} (actor system raft{peer})", WarningOrigin.AddTo(new Warning(source, typeof(object), text), "raft").Message);

    [Fact]
    public async Task Warning_in_the_hosts_log_names_its_actor_system_and_keeps_its_fields()
    {
        using var recorder = new Recorder();
        using var loggers = new LoggerFactory([recorder]);
        using var system = ActorSystem.Create("second", PreparedServers.SetupOf("akka {}", new LoggerFactorySetup(loggers)));

        system.Log.Warning("lost contact with {Follower}", "n2");

        var (text, fields) = await recorder.Warning.Task.WaitAsync(TimeSpan.FromSeconds(30));
        Assert.Equal("lost contact with n2 (actor system second)", text);
        Assert.Equal("n2", fields["Follower"]);
        Assert.Equal("lost contact with {Follower} (actor system second)", fields["{OriginalFormat}"]);
    }

    private sealed class Recorder : ILoggerProvider, ILogger
    {
        public TaskCompletionSource<(string, Dictionary<string, object>)> Warning { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(Microsoft.Extensions.Logging.LogLevel logLevel) =>
            logLevel == Microsoft.Extensions.Logging.LogLevel.Warning;

        public void Log<TState>(
            Microsoft.Extensions.Logging.LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter) =>
            Warning.TrySetResult((formatter(state, exception), new((IEnumerable<KeyValuePair<string, object>>)state!)));

        public void Dispose()
        {
        }
    }
}
