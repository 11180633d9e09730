using Akka.Event;

namespace Raft.Actors.Common.Logging;

/// <summary>
/// Drops Akka.Remote's warnings about an unreachable address until it has been so for <see cref="GracePeriod"/>, or time and
/// again, because servers start and restart one after another. A failed TLS handshake has its own warning. Thread-safe.
/// </summary>
internal sealed class BriefAbsenceFilter : LogFilterBase
{
    public static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(30);

    // Akka.Remote has no event type or setting for this warning. QuietStartTests fails if its template changes.
    private const string Template = "Tried to associate with unreachable remote address";
    private const int MaxAddresses = 256;

    // A first start, a deploy and its rollback.
    private const int MaxBriefAbsences = 3;

    // Longer than Akka.Remote's connection timeout, after which an attempt fails if packets are dropped.
    private static readonly TimeSpan AbsenceEndsAfter = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan ForgetAfter = TimeSpan.FromMinutes(10);

    private readonly Lock _lock = new();
    private readonly LogRateLimiter _notices = new();
    private readonly Dictionary<string, Absence> _absences = new(StringComparer.Ordinal);

    // With only source filters, Akka.NET 1.5.75 prints every message without its level, time and exception.
    public override LogFilterType FilterType => LogFilterType.Content;

    /// <summary>Creates the setup that applies a filter to Akka's default logger.</summary>
    public static LogFilterSetup CreateSetup() => new([new BriefAbsenceFilter()]);

    public override LogFilterDecision ShouldKeepMessage(LogEvent content, string? expandedMessage = null) =>
        Drops(content) ? LogFilterDecision.Drop : LogFilterDecision.Keep;

    /// <summary>Returns the event, or now and then an informational one in place of a dropped warning, or else null.</summary>
    public LogEvent? Demote(LogEvent log)
    {
        if (!Drops(log))
        {
            return log;
        }

        var address = log is Warning { Message: LogMessage message } ? $"{message.Parameters().FirstOrDefault()}" : null;
        return address is not null && _notices.ShouldLog(address, LogRateLimiter.SystemTime, out _)
            ? new Info("raft", typeof(BriefAbsenceFilter), $"failed to reach {LogText.Sanitize(address)}, and keeps trying")
            : null;
    }

    private bool Drops(LogEvent log)
    {
        if (log is not Warning { Message: LogMessage message })
        {
            // This error only repeats the warning, which names the peer.
            return IsDisassociation(log.Cause);
        }

        // Even a graceful stop may close a connection before the peer has learned why.
        var isAbsence = message.Format.StartsWith(Template, StringComparison.Ordinal)
            || message.Parameters().Any(IsDisassociation);
        return isAbsence && IsBrief($"{message.Parameters().FirstOrDefault()}", log.Timestamp);
    }

    /// <summary>Records a failed or lost connection, and returns whether the address has failed only briefly so far.</summary>
    public bool IsBrief(string address, DateTime now)
    {
        lock (_lock)
        {
            foreach (var ended in _absences.Where(absence => (now - absence.Value.Last).Duration() > ForgetAfter).ToList())
            {
                _absences.Remove(ended.Key);
            }

            if (!_absences.TryGetValue(address, out var current) && _absences.Count == MaxAddresses)
            {
                return false;
            }

            if (current is null || (now - current.Last).Duration() > AbsenceEndsAfter)
            {
                current = new Absence(now, now, Number: (current?.Number ?? 0) + 1);
            }

            _absences[address] = current with { Last = now };
            return now - current.First < GracePeriod && current.Number <= MaxBriefAbsences;
        }
    }

    // The exception's type is internal.
    private static bool IsDisassociation(object? cause) => cause?.GetType().Name == "EndpointDisassociatedException";

    /// <summary>The first and last failure of an address's newest absence, and its number among the recent ones.</summary>
    private sealed record Absence(DateTime First, DateTime Last, int Number);
}
