using Akka.Event;
using Akka.Hosting.Logging;
using Raft.Actors.Common.Logging;

namespace Raft.Hosting;

/// <summary>
/// Logs to the host's loggers, and rate-limits Akka.Remote, which otherwise warns twice a second about each unreachable peer.
/// </summary>
internal sealed class RateLimitingLogger : LoggerFactoryLogger
{
    private readonly RemoteWarnings _warnings = new();

    protected override bool Receive(object message)
    {
        if (message is not LogEvent log)
        {
            return base.Receive(message);
        }

        return !_warnings.ShouldLog(log, out var suppressed) || base.Receive(RemoteWarnings.Shorten(log, suppressed));
    }
}
