using Akka.Dispatch;
using Akka.Event;
using Akka.Hosting.Logging;
using Raft.Actors.Common.Logging;

namespace Raft.Hosting;

/// <summary>
/// Logs to the host's loggers, and rate-limits Akka.Remote, which otherwise warns twice a second about each unreachable peer.
/// </summary>
internal sealed class RateLimitingLogger : ReceiveActor, IRequiresMessageQueue<ILoggerMessageQueueSemantics>
{
    public RateLimitingLogger()
    {
        var loggers = Context.System.Settings.Setup.Get<LoggerFactorySetup>().Value.LoggerFactory;
        var absences = new BriefAbsenceFilter();
        var warnings = new RemoteWarnings();
        Receive<InitializeLogger>(_ => Sender.Tell(new LoggerInitialized()));
        Receive<LogEvent>(received =>
        {
            if (absences.Demote(received) is { } log && warnings.ShouldLog(log, out var suppressed))
            {
                var shortened = RemoteWarnings.Shorten(log, suppressed);
                StructuredLog.Write(loggers, WarningOrigin.AddTo(shortened, Context.System.Name), LogEvents.IdOf(log));
            }
        });
    }
}
