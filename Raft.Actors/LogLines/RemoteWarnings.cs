using Akka.Event;

namespace Raft.Actors.LogLines;

/// <summary>
/// Decides which of Akka.Remote's warnings the log shows. Strangers can cause them at will, with their own text in them. So
/// the log shows each text once in half a minute, and only a few texts of each kind.
/// </summary>
internal sealed class RemoteWarnings
{
    /// <summary>
    /// How many texts of a kind the log shows in half a minute: enough for each peer of a group that has lost all of them.
    /// </summary>
    public const int MaxTexts = 10;

    private const int MaxKinds = 200;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    private readonly Dictionary<string, Kind> _kinds = new(StringComparer.Ordinal);

    public static string Text(LogEvent log)
    {
        // Akka.Remote puts the stack trace of a lost connection into its message. Only the first line is of use, unless it
        // announces the next one, as it does when a certificate is refused.
        var text = log.Message?.ToString() ?? string.Empty;
        if (!IsOfRemoting(log))
        {
            return text;
        }

        var lines = text.Split('\n', 3, StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        return lines.Length > 1 && lines[0].EndsWith(':') ? $"{lines[0]} {lines[1]}" : lines.FirstOrDefault(string.Empty);
    }

    /// <summary>
    /// The part of a warning that is the same each time. An incoming connection has another port and another channel each
    /// time, and a program that connects again and again must not fill the log.
    /// </summary>
    public static string Gist(string text)
    {
        var place = text.IndexOf(" channel [", StringComparison.Ordinal);
        place = place >= 0 ? place : text.IndexOf(" connection from [", StringComparison.Ordinal);
        place = place >= 0 ? place : text.IndexOf(" validation failed for [", StringComparison.Ordinal);
        return place >= 0 ? text[..place] : text;
    }

    public static bool IsOfRemoting(LogEvent log) =>
        log.LogClass?.Namespace?.StartsWith("Akka.Remote", StringComparison.Ordinal) == true
        || log.LogSource.StartsWith("remoting", StringComparison.Ordinal)
        || log.LogSource.Contains("/system/endpointManager", StringComparison.Ordinal);

    public bool IsWorthALine(LogEvent log, out long leftOut)
    {
        leftOut = 0;
        if (!IsOfRemoting(log) && !log.LogSource.StartsWith(nameof(CoordinatedShutdown), StringComparison.Ordinal))
        {
            return true;
        }

        if (log.LogLevel() < LogLevel.WarningLevel)
        {
            return log.LogLevel() == LogLevel.DebugLevel;
        }

        // This is ordinary, and the warning that comes with it names the peer.
        if (log.Cause?.GetType().Name == "EndpointDisassociatedException")
        {
            return false;
        }

        var text = Gist(Text(log));
        var template = (log.Message as LogMessage)?.Format ?? text;
        return IsWorthALine(template, text, log.Timestamp, out leftOut);
    }

    /// <summary>Whether the log shows a warning.</summary>
    /// <param name="template">The text that all warnings of its kind share.</param>
    /// <param name="text">The whole text.</param>
    /// <param name="now">The time.</param>
    /// <param name="leftOut">How many of this kind were left out since the last one that was shown.</param>
    public bool IsWorthALine(string template, string text, DateTime now, out long leftOut)
    {
        if (!_kinds.TryGetValue(template, out var kind))
        {
            // A library has few kinds of warnings. More appear only if its texts are not templates.
            if (_kinds.Count >= MaxKinds)
            {
                _kinds.Clear();
            }

            _kinds[template] = kind = new Kind();
        }

        leftOut = kind.LeftOut;
        if (!kind.Takes(text, now))
        {
            kind.LeftOut++;
            return false;
        }

        kind.LeftOut = 0;
        return true;
    }

    private sealed class Kind
    {
        private readonly Dictionary<string, DateTime> _texts = new(StringComparer.Ordinal);

        public long LeftOut { get; set; }

        public bool Takes(string text, DateTime now)
        {
            if (_texts.TryGetValue(text, out var last) && now - last < Interval)
            {
                return false;
            }

            if (_texts.Count >= MaxTexts)
            {
                foreach (var (old, since) in _texts.ToArray())
                {
                    if (now - since >= Interval)
                    {
                        _texts.Remove(old);
                    }
                }
            }

            if (_texts.Count >= MaxTexts)
            {
                return false;
            }

            _texts[text] = now;
            return true;
        }
    }
}
