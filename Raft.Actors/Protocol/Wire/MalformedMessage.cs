using Akka.Event;
using Raft.Actors.Common.Logging;

namespace Raft.Actors.Protocol.Wire;

/// <summary>A placeholder for a received message that could not be deserialized. No actor handles it.</summary>
internal sealed record MalformedMessage;

/// <summary>
/// Logs malformed messages at most once per 30 seconds for each message type, regardless of sender and recipient, with the number
/// of suppressed warnings.
/// </summary>
/// <param name="system">The actor system to log to; null in tests that have none.</param>
internal sealed class MalformedMessageLog(ActorSystem? system)
{
    private static readonly MalformedMessage Instance = new();

    private readonly LogRateLimiter _limit = new();

    /// <summary>Logs a malformed message, subject to the rate limit, and returns the placeholder.</summary>
    /// <param name="manifest">The manifest that the message claims.</param>
    /// <param name="reason">The deserialization error.</param>
    /// <param name="sender">
    /// The sender's UTF-8 path; empty if it is unknown, as Akka.Remote does not give it to serializers.
    /// </param>
    public MalformedMessage Report(string manifest, string reason, ReadOnlySpan<byte> sender)
    {
        // A sender can invent any number of unknown manifests, so they all share one rate limit key.
        var kind = MessageTable.ByManifest.ContainsKey(manifest) ? manifest : string.Empty;
        if (system is not null && _limit.ShouldLog(kind, LogRateLimiter.SystemTime, out var suppressed))
        {
            var from = sender.IsEmpty ? "an unknown sender" : LogText.Sanitize(System.Text.Encoding.UTF8.GetString(sender));
            Akka.Event.Logging.GetLogger(system, typeof(MalformedMessage)).Warning(
                "dropped a malformed message '{Manifest}' from {Sender}: {Reason}{Suppressed}",
                LogText.Sanitize(manifest), from, LogText.Sanitize(reason), LogRateLimiter.FormatSuppressed(suppressed));
        }

        return Instance;
    }
}
