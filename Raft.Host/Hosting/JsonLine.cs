using System.Text.Encodings.Web;
using System.Text.Json;
using Akka.Event;
using Raft.Actors.LogLines;

namespace Raft.Host.Hosting;

/// <summary>A log event as one line of JSON, for programs that collect logs (<c>host.log-format = json</c>).</summary>
internal static class JsonLine
{
    private static readonly JsonSerializerOptions Options = new(JsonSerializerDefaults.Web)
    {
        // The line goes to a file or a collector, and never into a web page.
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    /// <summary>Writes an event. Its template is the same for all events of a kind, and its values are what differs.</summary>
    public static string Of(LogEvent log, string server)
    {
        var fields = new Dictionary<string, object>
        {
            ["time"] = log.Timestamp.ToUniversalTime(),
            ["level"] = log.LogLevel().ToString().Replace("Level", string.Empty, StringComparison.Ordinal).ToLowerInvariant(),
            ["server"] = server,
            ["source"] = LineLogger.Source(log),
            ["message"] = Cut(RemoteWarnings.Text(log)),
        };
        if (log.Message is LogMessage message)
        {
            fields["template"] = Cut(message.Format);
            fields["values"] = message.GetProperties()
                .ToDictionary(static value => value.Key, static value => Cut(value.Value?.ToString() ?? string.Empty));
        }

        if (log.Cause is { } cause)
        {
            fields["exception"] = Cut(cause.ToString());
        }

        return JsonSerializer.Serialize(fields, Options);
    }

    // It may be text that somebody else wrote.
    private static string Cut(string text) => text.Length <= LineLogger.MaxLength ? text : text[..LineLogger.MaxLength] + "…";
}
