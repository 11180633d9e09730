using Akka.Event;
using Microsoft.Extensions.Logging;
using Raft.Actors.Common.Logging;
using AkkaLevel = Akka.Event.LogLevel;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace Raft.Hosting;

/// <summary>Writes Akka's log events to Microsoft.Extensions.Logging, each with a category, an event id and its fields.</summary>
internal static class StructuredLog
{
    public static void Write(ILoggerFactory loggers, LogEvent log, int eventId)
    {
        var logger = loggers.CreateLogger(CategoryOf(log));
        var level = LevelOf(log);
        if (!logger.IsEnabled(level))
        {
            return;
        }

        var text = log.Message?.ToString() ?? string.Empty;
        var message = log.Message as LogMessage;

        // A text without a template may contain braces and untrusted input, so it becomes a field.
        IEnumerable<KeyValuePair<string, object>> arguments = message?.GetProperties().AsEnumerable() ?? [new("Text", text)];
        var fields = new LogFields(text, arguments)
        {
            new("LogSource", log.LogSource),
            new("{OriginalFormat}", message?.Format ?? "{Text}"),
        };
        logger.Log(level, eventId, fields, log.Cause, (_, _) => text);
    }

    /// <summary>Names the layer instead of the class, so that a filter outlasts a refactoring.</summary>
    private static string CategoryOf(LogEvent log) => log.LogClass?.Namespace?.Split('.') switch
    {
        ["Raft", "Actors", var layer, ..] => $"Raft.{layer}",
        ["Raft", "Tables", ..] => "Raft.Typed",
        ["Raft", var layer, ..] => $"Raft.{layer}",
        ["Raft"] => "Raft",
        _ when RemoteWarnings.IsFromRemoting(log) => "Akka.Remote",
        ["Akka", var module, ..] => $"Akka.{module}",
        _ => log.LogClass?.FullName ?? "Akka",
    };

    private static LogLevel LevelOf(LogEvent log) => log.LogLevel() switch
    {
        AkkaLevel.DebugLevel => LogLevel.Debug,
        AkkaLevel.InfoLevel => LogLevel.Information,
        AkkaLevel.WarningLevel => LogLevel.Warning,
        _ => LogLevel.Error,
    };

    /// <summary>A message's fields. The JSON console formatter also prints their <see cref="ToString"/>.</summary>
    private sealed class LogFields(string text, IEnumerable<KeyValuePair<string, object>> arguments)
        : List<KeyValuePair<string, object>>(arguments)
    {
        public override string ToString() => text;
    }
}
