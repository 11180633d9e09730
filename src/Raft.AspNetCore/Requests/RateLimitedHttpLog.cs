using Raft.Actors.Common.Logging;

namespace Raft.AspNetCore.Requests;

/// <summary>Rate-limits warnings that untrusted clients can trigger, to one per 30 seconds.</summary>
internal sealed partial class RateLimitedHttpLog(ILogger logger)
{
    private readonly LogRateLimiter _limit = new();

    public void Warn(string message)
    {
        if (_limit.ShouldLog(logger, LogRateLimiter.SystemTime, out var suppressed))
        {
            Log(logger, message, suppressed);
        }
    }

    [LoggerMessage(
        Level = Microsoft.Extensions.Logging.LogLevel.Warning,
        Message = "{Warning} ({Suppressed} similar messages were suppressed)")]
    private static partial void Log(ILogger logger, string warning, long suppressed);
}
