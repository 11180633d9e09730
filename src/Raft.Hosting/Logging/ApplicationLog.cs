using Akka.Actor.Setup;
using Akka.Dispatch;
using Akka.Event;
using Raft.Actors.Common.Logging;

namespace Raft.Hosting;

/// <summary>
/// Forwards the log events of a Raft actor system to the loggers of the application's actor system. Until that system has
/// started, the first events are buffered, and warnings are also printed to standard output. After it has terminated, Akka
/// prints events according to its <c>stdout-loglevel</c>.
/// </summary>
internal sealed class ApplicationLog : Setup
{
    private const int MaxBufferedEvents = 1000;

    private readonly Lock _lock = new();
    private readonly Queue<LogEvent> _buffered = [];
    private EventStream? _target;

    public ApplicationLog Connect(ActorSystem application)
    {
        lock (_lock)
        {
            _target = application.EventStream;
            while (_buffered.TryDequeue(out var logged))
            {
                _target.Publish(logged);
            }
        }

        return this;
    }

    /// <summary>
    /// Publishes an event to the application's actor system. Returns false if that system has not started yet, in which case
    /// the event is buffered if there is room.
    /// </summary>
    private bool TryPublish(LogEvent logged)
    {
        lock (_lock)
        {
            if (_target is not null)
            {
                _target.Publish(logged);
            }
            else if (_buffered.Count < MaxBufferedEvents)
            {
                _buffered.Enqueue(logged);
            }

            return _target is not null;
        }
    }

    /// <summary>
    /// The logger actor of a system that has an <see cref="ApplicationLog"/> in its setup. Like
    /// <see cref="RateLimitingLogger"/>, it rate-limits Akka.Remote's warnings.
    /// </summary>
    internal sealed class Forwarder : ReceiveActor, IRequiresMessageQueue<ILoggerMessageQueueSemantics>
    {
        public Forwarder()
        {
            var log = Context.System.Settings.Setup.Get<ApplicationLog>().Value;
            var absences = new BriefAbsenceFilter();
            var warnings = new RemoteWarnings();
            Receive<InitializeLogger>(_ => Sender.Tell(new LoggerInitialized()));
            Receive<LogEvent>(received =>
            {
                if (absences.Demote(received) is not { } kept || !warnings.ShouldLog(kept, out _))
                {
                    return;
                }

                // The application may never start, for example because it waits for a group without a leader.
                var logged = WarningOrigin.AddTo(kept, Context.System.Name);
                if (!log.TryPublish(logged) && logged.LogLevel() >= LogLevel.WarningLevel)
                {
                    Context.System.Settings.StdoutLogger.Tell(logged);
                }
            });
        }
    }
}
