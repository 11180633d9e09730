using System.Globalization;
using System.Text;
using Akka.Actor;
using Akka.Dispatch;
using Akka.Event;
using Raft.Actors.Common.Logging;
using LogLevel = Akka.Event.LogLevel;

namespace Raft.Host.Telemetry;

/// <summary>
/// Writes Akka log events to standard output as text or JSON, one line each, including the server id. It drops informational
/// events from Akka.Remote and from the shutdown. It rate-limits Akka.Remote's warnings, which are otherwise logged twice a
/// second for an unreachable peer.
/// </summary>
internal sealed class LineLogger : ReceiveActor, IRequiresMessageQueue<ILoggerMessageQueueSemantics>
{
    /// <summary>The length at which a line is truncated, because it may contain untrusted input.</summary>
    public const int MaxLength = 8192;

    private readonly string _server = Context.System.Settings.Config.GetString("raft.server-id", "-");
    private readonly bool _isJson = Context.System.Settings.Config.GetString("host.log-format", "text") == "json";
    private readonly RemoteWarnings _remoteWarnings = new();

    public LineLogger()
    {
        var tail = LogTail.Of(Context.System);
        Receive<InitializeLogger>(_ => Sender.Tell(new LoggerInitialized()));
        Receive<LogEvent>(log =>
        {
            if (_remoteWarnings.ShouldLog(log, out var suppressed))
            {
                var suffix = suppressed == 0 ? string.Empty : $" ({suppressed} similar messages were suppressed)";
                var line = _isJson ? JsonLine.Format(log, _server) : Line(log, _server) + suffix;
                Console.Out.WriteLine(line);
                tail.Add(line);
            }
        });
    }

    /// <summary>Formats an event as exactly one line, regardless of its content.</summary>
    public static string Line(LogEvent log, string server)
    {
        var line = new StringBuilder()
            .Append(log.Timestamp.ToUniversalTime().ToString("yyyy-MM-ddTHH:mm:ss.fffZ", CultureInfo.InvariantCulture))
            .Append(' ').Append(Level(log.LogLevel()))
            .Append(' ').Append(server)
            .Append(' ').Append(Source(log))
            .Append(": ").Append(RemoteWarnings.GetText(log));
        if (log.Cause is { } cause && !RemoteWarnings.IsFromRemoting(log))
        {
            line.Append(" | ").Append(
                log.LogLevel() == LogLevel.ErrorLevel ? cause.ToString() : $"{cause.GetType().Name}: {cause.Message}");
        }

        return Sanitize(line.Replace("\r", string.Empty).Replace("\n", " | "));
    }

    /// <summary>
    /// Truncates a line, and replaces control characters with question marks so that untrusted input cannot manipulate a
    /// terminal.
    /// </summary>
    private static string Sanitize(StringBuilder line)
    {
        if (line.Length > MaxLength)
        {
            line.Remove(MaxLength, line.Length - MaxLength).Append('…');
        }

        for (var i = 0; i < line.Length; i++)
        {
            line[i] = char.IsControl(line[i]) && line[i] != '\t' ? '?' : line[i];
        }

        return line.ToString();
    }

    private static string Level(LogLevel level) => level switch
    {
        LogLevel.DebugLevel => "DEBUG",
        LogLevel.InfoLevel => "INFO ",
        LogLevel.WarningLevel => "WARN ",
        _ => "ERROR",
    };

    internal static string Source(LogEvent log)
    {
        if (RemoteWarnings.IsFromRemoting(log))
        {
            return "remoting";
        }

        // Shorten "[akka://raft/user/raft-kv/node#123]" to "/user/raft-kv/node", and "tls (akka://raft)" to "tls".
        var path = log.LogSource.Trim('[', ']').Split(" (", 2)[0];
        var scheme = path.IndexOf("://", StringComparison.Ordinal);
        var slash = scheme < 0 ? -1 : path.IndexOf('/', scheme + 3);
        var hash = path.LastIndexOf('#');
        return slash > 0 ? path[slash..(hash > slash ? hash : path.Length)] : path;
    }
}

/// <summary>
/// Replaces the multi-line output that Akka uses before its loggers start and after they stop. It writes only errors, because
/// a failed start is already reported as one line on standard error.
/// </summary>
internal sealed class EarlyLogger : MinimalLogger
{
    protected override void Log(object message)
    {
        if (message is LogEvent log && log.LogLevel() >= LogLevel.ErrorLevel)
        {
            Console.Out.WriteLine(LineLogger.Line(log, "-"));
        }
    }
}
