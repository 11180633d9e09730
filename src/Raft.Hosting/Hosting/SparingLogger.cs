using Akka.Event;
using Akka.Hosting.Logging;
using Raft.Actors.LogLines;

namespace Raft.Hosting;

/// <summary>Logs to the host's loggers, without Akka.Remote's repetitions: it warns twice a second of each absent peer.</summary>
internal sealed class SparingLogger : LoggerFactoryLogger
{
    private readonly RemoteWarnings _warnings = new();

    protected override bool Receive(object message) =>
        (message is LogEvent log && !_warnings.IsWorthALine(log, out _)) || base.Receive(message);
}
