using System.Globalization;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Console;
using Raft.Actors.Common.Logging;

namespace Raft.Host.Telemetry;

/// <summary>
/// The default console format: one line per event, with the server's id. Unlike .NET's simple format, it limits the length and
/// replaces control characters, because a message may contain untrusted input.
/// </summary>
internal sealed class LineFormatter(string server) : ConsoleFormatter(FormatName)
{
    public const string FormatName = "line";
    public const int MaxLength = 8192;

    public override void Write<TState>(
        in LogEntry<TState> logEntry, IExternalScopeProvider? scopeProvider, TextWriter textWriter) =>
        textWriter.WriteLine(Format(logEntry));

    public string Format<TState>(in LogEntry<TState> entry) =>
        Format(entry.LogLevel, $"{entry.Category}[{entry.EventId.Id}] {entry.Formatter(entry.State, null)}", entry.Exception);

    public string Format(LogLevel level, string message, Exception? cause)
    {
        var line = new StringBuilder().Append(
            CultureInfo.InvariantCulture, $"{DateTime.UtcNow:yyyy-MM-ddTHH:mm:ss.fffZ} {NameOf(level)} {server} {message}");
        if (cause is not null)
        {
            line.Append(" | ").Append(level >= LogLevel.Error ? cause.ToString() : $"{cause.GetType().Name}: {cause.Message}");
        }

        line.Replace("\r", string.Empty).Replace("\n", " | ");
        var text = line.Length > MaxLength ? line.ToString(0, MaxLength) + '…' : line.ToString();
        return string.Concat(text.Select(static character => char.IsControl(character) ? '?' : character));
    }

    private static string NameOf(LogLevel level) => level switch
    {
        <= LogLevel.Debug => "DEBUG",
        LogLevel.Information => "INFO ",
        LogLevel.Warning => "WARN ",
        _ => "ERROR",
    };
}

/// <summary>
/// Replaces the multi-line output that Akka uses before its loggers start and after they stop. It writes only errors, because
/// a failed start is already reported as one line on standard error.
/// </summary>
internal sealed class EarlyLogger : Akka.Event.MinimalLogger
{
    protected override void Log(object message)
    {
        if (message is Akka.Event.Error error)
        {
            Console.Out.WriteLine(new LineFormatter("-").Format(LogLevel.Error, RemoteWarnings.GetText(error), error.Cause));
        }
    }
}
