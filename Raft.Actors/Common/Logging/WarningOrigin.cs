using System.Text.RegularExpressions;
using Akka.Event;

namespace Raft.Actors.Common.Logging;

/// <summary>
/// Adds the actor system to a warning or an error. A process may have two, whose Akka.Remote warns in the same words, and most
/// log formats omit the source. For the same reason, it adds the peer if only the source names it.
/// </summary>
internal static partial class WarningOrigin
{
    public static LogEvent AddTo(LogEvent log, string system)
    {
        if (log.LogLevel() < LogLevel.WarningLevel)
        {
            return log;
        }

        var text = log.Message?.ToString() ?? string.Empty;
        var peer = EndpointPeer().Match(Uri.UnescapeDataString(log.LogSource));
        var suffix = peer.Success && !text.Contains(peer.Groups["host"].Value, StringComparison.Ordinal)
            ? $" (actor system {system}, peer {peer.Groups["address"].Value})"
            : $" (actor system {system})";
        object message = log.Message is LogMessage template ? new SuffixedMessage(template, suffix) : text + suffix;
        return log is Error
            ? new Error(log.Cause, log.LogSource, log.LogClass, message)
            : new Warning(log.Cause, log.LogSource, log.LogClass, message);
    }

    // Akka.Remote names the actors of a connection after its peer, as in endpointWriter-akka.tcp://raft@10.0.0.2:4053-1.
    [GeneratedRegex(@"(?:Writer|Reader|akkaProtocol)-(?<address>[a-z.]+://[\w-]*@?(?<host>[\w.:\[\]-]{1,255}:\d+))-\d+")]
    private static partial Regex EndpointPeer();

    /// <summary>Keeps a message's fields for structured loggers.</summary>
    private sealed class SuffixedMessage(LogMessage inner, string suffix)
        : LogMessage(SemanticLogMessageFormatter.Instance, inner.Format + suffix)
    {
        public override string ToString() => inner.ToString() + suffix;

        public override string Unformatted() => inner.Unformatted();

        public override IEnumerable<object> Parameters() => inner.Parameters();
    }
}
