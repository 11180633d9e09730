using Akka.Event;
using Raft.Actors.Common.Logging;

namespace Raft.Actors.Replication;

/// <summary>
/// Logs invalid follower responses at most once every 30 seconds, because a sender could flood the log with them.
/// </summary>
internal sealed class InvalidResponseLog
{
    private readonly LogRateLimiter _limiter = new();

    /// <summary>Logs a rejected response, unless the rate limit suppresses it.</summary>
    public void Report(ILoggingAdapter logger, IPeerResponse response, string reason, TimeSpan now)
    {
        if (_limiter.ShouldLog(now, out var suppressed))
        {
            var others = suppressed == 0 ? string.Empty : $" ({suppressed} more were rejected since the last warning)";
            logger.Warning(
                "rejected {MessageType} claiming to be from {Sender}: {Reason}{Suppressed}",
                response.GetType().Name, response.Header.From, reason, others);
        }
    }
}
