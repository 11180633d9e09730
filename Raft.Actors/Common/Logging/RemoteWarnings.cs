using Akka.Event;

namespace Raft.Actors.Common.Logging;

/// <summary>
/// Rate-limits Akka.Remote's warnings, which anyone who can reach the port can trigger with text of their choice. Each
/// distinct message is logged once per 30 seconds, and only a few distinct messages per template.
/// </summary>
internal sealed class RemoteWarnings
{
    /// <summary>
    /// The maximum number of distinct messages per template in 30 seconds. It allows one message for each peer if a server
    /// loses its connections to all of them.
    /// </summary>
    public const int MaxMessagesPerTemplate = 10;

    private const int MaxKinds = 200;
    private const int MaxLength = 2048;

    private readonly Dictionary<string, LogRateLimiter> _kinds = new(StringComparer.Ordinal);

    public static string GetText(LogEvent log)
    {
        // Akka.Remote includes the stack trace of a lost connection in its message. Keep only the first line, plus the second
        // if the first ends with a colon, as it does for a rejected certificate.
        var text = log.Message?.ToString() ?? string.Empty;
        if (!IsFromRemoting(log))
        {
            return text;
        }

        var lines = text.Split('\n', 3, StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        return lines.Length > 1 && lines[0].EndsWith(':') ? $"{lines[0]} {lines[1]}" : lines.FirstOrDefault(string.Empty);
    }

    /// <summary>Reduces the exception of an Akka.Remote warning or error to its cause, and limits its length.</summary>
    public static LogEvent Shorten(LogEvent log, long suppressed)
    {
        if (!IsFromRemoting(log) || log.LogLevel() < LogLevel.WarningLevel)
        {
            return log;
        }

        var text = GetText(log);
        if (log.Cause?.GetBaseException().Message is { } cause && !text.Contains(cause, StringComparison.Ordinal))
        {
            text = $"{text}: {cause.ReplaceLineEndings(" ")}";
        }

        text = text[..Math.Min(text.Length, MaxLength)] + LogRateLimiter.FormatSuppressed(suppressed);
        return log is Error ? new Error(null, log.LogSource, log.LogClass, text) : new Warning(log.LogSource, log.LogClass, text);
    }

    public static bool IsFromRemoting(LogEvent log) =>
        log.LogClass?.Namespace?.StartsWith("Akka.Remote", StringComparison.Ordinal) == true
        || log.LogSource.StartsWith("remoting", StringComparison.Ordinal)
        || log.LogSource.Contains("/system/endpointManager", StringComparison.Ordinal);

    public bool ShouldLog(LogEvent log, out long suppressed)
    {
        suppressed = 0;
        if (!IsFromRemoting(log) && !log.LogSource.StartsWith(nameof(CoordinatedShutdown), StringComparison.Ordinal))
        {
            return true;
        }

        if (log.LogLevel() < LogLevel.WarningLevel)
        {
            return log.LogLevel() == LogLevel.DebugLevel;
        }

        // A message that arrives already formatted has no template, so it shares the limit of the class that logged it.
        var template = (log.Message as LogMessage)?.Format ?? $"{log.LogClass}";
        return ShouldLog(template, GetText(log), log.Timestamp, out suppressed);
    }

    /// <summary>Returns whether to log a warning.</summary>
    /// <param name="template">The message template that all warnings of this kind share.</param>
    /// <param name="text">The full message.</param>
    /// <param name="now">The current time.</param>
    /// <param name="suppressed">
    /// The number of such warnings that were suppressed since the last one that was logged.
    /// </param>
    public bool ShouldLog(string template, string text, DateTime now, out long suppressed)
    {
        if (!_kinds.TryGetValue(template, out var kind))
        {
            // Akka.Remote has few message templates, so this limit is reached only if a template contains variable text.
            if (_kinds.Count >= MaxKinds)
            {
                _kinds.Clear();
            }

            _kinds[template] = kind = new LogRateLimiter(MaxMessagesPerTemplate - 1);
        }

        return kind.ShouldLog(text, now - DateTime.UnixEpoch, out suppressed);
    }
}
