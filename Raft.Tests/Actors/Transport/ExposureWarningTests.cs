using System.Collections.Concurrent;
using Akka.Configuration;
using Akka.Event;
using Raft.Settings;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Transport;

/// <summary>
/// Tests that an application's actor system that listens on a non-loopback address without mutual TLS logs one warning for
/// all of its groups.
/// </summary>
public sealed class ExposureWarningTests
{
    [Theory]
    [InlineData("0.0.0.0", "", 1)]
    [InlineData("0.0.0.0", "raft.tls.insecure = on", 0)]
    [InlineData("127.0.0.1", "", 0)]
    public async Task Exposed_actor_system_logs_one_warning_unless_insecure_is_set(string hostname, string setting, int times)
    {
        var config = ConfigurationFactory.ParseString($$"""
            {{setting}}
            akka {
              loglevel = WARNING
              stdout-loglevel = OFF
              loggers = []
              actor.provider = remote
              remote.dot-netty.tcp { hostname = "{{hostname}}", public-hostname = "127.0.0.1", port = 0 }
            }
            """).WithFallback(RaftRemoting.Defaults);
        var warnings = new ConcurrentQueue<string>();
        var system = ActorSystem.Create("raft", config);
        var listener = system.ActorOf(Props.Create(() => new Listener(warnings)));
        system.EventStream.Subscribe(listener, typeof(Warning));
        foreach (var group in new[] { "first", "second" })
        {
            _ = RaftExtension.Get(system).Start(
                RaftSettings.Create(ConfigurationFactory.ParseString($$"""
                    raft {
                      group = {{group}}
                      server-id = n1
                      journal.plugin = "akka.persistence.journal.inmem"
                      snapshots.plugin = none
                    }
                    """)),
                static () => new RecordingStateMachine([]));
        }

        // The listener handles this request after every warning that was published before it.
        Assert.Equal("all", await listener.Ask<string>("all", TimeSpan.FromSeconds(10)));
        Assert.Equal(
            times,
            warnings.Count(static line => line.StartsWith("INSECURE: Akka.Remote listens on 0.0.0.0", StringComparison.Ordinal)));
        await system.Terminate();
    }

    private sealed class Listener : ReceiveActor
    {
        public Listener(ConcurrentQueue<string> lines)
        {
            Receive<LogEvent>(line => lines.Enqueue($"{line.Message}"));
            Receive<string>(text => Sender.Tell(text));
        }
    }
}
