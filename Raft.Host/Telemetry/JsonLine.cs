using System.Text.Encodings.Web;
using System.Text.Json;
using Akka.Event;
using Raft.Actors.Common.Logging;

namespace Raft.Host.Telemetry;

/// <summary>Formats a log event as one line of JSON, for log collectors (<c>host.log-format = json</c>).</summary>
internal static class JsonLine
{
    private static readonly JsonSerializerOptions Options = new(JsonSerializerDefaults.Web)
    {
        // Relaxed escaping is safe, because the line goes to a file or a collector and never into a web page.
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    /// <summary>Formats an event, including its message template and the template's values as separate fields.</summary>
    public static string Format(LogEvent log, string server)
    {
        var fields = new Dictionary<string, object>
        {
            ["time"] = log.Timestamp.ToUniversalTime(),
            ["level"] = log.LogLevel().ToString().Replace("Level", string.Empty, StringComparison.Ordinal).ToLowerInvariant(),
            ["server"] = server,
            ["source"] = LineLogger.Source(log),
            ["message"] = Truncate(RemoteWarnings.GetText(log)),
        };
        if (log.Message is LogMessage message)
        {
            fields["template"] = Truncate(message.Format);
            fields["values"] = message.GetProperties()
                .ToDictionary(static value => value.Key, static value => Truncate(value.Value?.ToString() ?? string.Empty));
        }

        if (log.Cause is { } cause)
        {
            fields["exception"] = Truncate(cause.ToString());
        }

        return JsonSerializer.Serialize(fields, Options);
    }

    // The text may be untrusted input of any length.
    private static string Truncate(string text) =>
        text.Length <= LineLogger.MaxLength ? text : text[..LineLogger.MaxLength] + "…";
}
