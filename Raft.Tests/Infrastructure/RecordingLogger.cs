using System.Collections.Concurrent;
using Akka.Actor.Setup;
using Akka.Event;

namespace Raft.Tests.Infrastructure;

/// <summary>The events that a <see cref="RecordingLogger"/> has received. Add it to the actor system's setups.</summary>
internal sealed class RecordedLog : Setup
{
    /// <summary>The HOCON that makes the <see cref="RecordingLogger"/> an actor system's only logger.</summary>
    public static readonly string Hocon = $"""
        akka.loglevel = INFO
        akka.stdout-loglevel = OFF
        akka.loggers = ["{typeof(RecordingLogger).FullName}, Raft.Tests"]
        """;

    public ConcurrentQueue<LogEvent> Events { get; } = new();
}

/// <summary>
/// An Akka logger that stands in for an application's own logger and stores each event in a <see cref="RecordedLog"/>.
/// </summary>
internal sealed class RecordingLogger : ReceiveActor
{
    public RecordingLogger()
    {
        var log = Context.System.Settings.Setup.Get<RecordedLog>().Value;
        Receive<InitializeLogger>(_ => Sender.Tell(new LoggerInitialized()));
        Receive<LogEvent>(log.Events.Enqueue);
    }
}
