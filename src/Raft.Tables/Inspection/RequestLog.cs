using System.Runtime.InteropServices;
using Akka.Event;
using Raft.Actors.Common.Logging;
using Raft.Actors.StateMachine.Replica;

namespace Raft.Tables.Inspection;

/// <summary>One run of a handler.</summary>
internal readonly record struct RequestSample(string Type, bool IsQuery, TimeSpan Duration, long Rows, bool HasFailed);

/// <summary>The runs of one type's handler since a server has started.</summary>
internal readonly record struct RequestSummary(
    string Type, long Count, long Failures, long Rows, double TotalSeconds, double MaxSeconds)
{
    public static RequestSummary Add(RequestSummary first, RequestSummary second) => new(
        second.Type,
        first.Count + second.Count,
        first.Failures + second.Failures,
        first.Rows + second.Rows,
        first.TotalSeconds + second.TotalSeconds,
        Math.Max(first.MaxSeconds, second.MaxSeconds));
}

/// <summary>Reports the cost of each type of request to the metrics, the log and the dashboard.</summary>
internal sealed class RequestLog(ReplicaContext replica)
{
    private static readonly TimeSpan SlowDuration = TimeSpan.FromSeconds(1);

    // Commands are recorded on the handlers' thread, which must not use the actor's context.
    private readonly ILoggingAdapter _log = replica.Log;
    private readonly IScheduler _clock = replica.Clock;
    private readonly LogRateLimiter _logLimiter = new();
    private readonly Dictionary<string, RequestSummary> _byType = new(StringComparer.Ordinal);

    /// <summary>Returns the summary of each type, the most expensive first.</summary>
    public List<RequestSummary> Summarize() => [.. _byType.Values.OrderByDescending(static summary => summary.TotalSeconds)];

    /// <param name="sample">A run. Its type must have a handler, or clients could invent any number of names.</param>
    public void Record(RequestSample sample)
    {
        var (type, isQuery, duration, rows, hasFailed) = sample;
        var single = new RequestSummary(type, Count: 1, hasFailed ? 1 : 0, rows, duration.TotalSeconds, duration.TotalSeconds);
        ref var summary = ref CollectionsMarshal.GetValueRefOrAddDefault(_byType, type, out _);
        summary = RequestSummary.Add(summary, single);
        if (isQuery)
        {
            replica.Metrics.RecordQuery(type, duration, rows);
        }
        else
        {
            replica.Metrics.RecordCommand(type, duration, rows);
        }

        if (isQuery && hasFailed)
        {
            replica.Metrics.RecordQueryFailure(type);
        }

        if (duration >= SlowDuration && _logLimiter.ShouldLog(type, _clock.HighResMonotonicClock, out var suppressed))
        {
            _log.Warning(
                "{Server} ran the slow {Kind} {Type} for {Milliseconds} ms, in which it read {Rows} rows{Suppressed}",
                replica.Settings.PersistenceId, isQuery ? "query" : "command", type, (long)duration.TotalMilliseconds, rows,
                LogRateLimiter.FormatSuppressed(suppressed));
        }
    }

    /// <summary>Logs a query that never got its turn, with the types of those that ran instead.</summary>
    public void LogExpiredQuery(string type, IEnumerable<string> running)
    {
        if (_logLimiter.ShouldLog(_clock.HighResMonotonicClock, out var suppressed))
        {
            var cause = string.Join(", ", running.Distinct().DefaultIfEmpty("commands or short queries"));
            _log.Warning(
                "{Server} dropped a query ({Type}) that waited too long, while it ran {Running}{Suppressed}",
                replica.Settings.PersistenceId, LogText.Sanitize(type), LogText.Sanitize(cause),
                LogRateLimiter.FormatSuppressed(suppressed));
        }
    }

    public void LogFailedQuery(string type, Exception exception)
    {
        if (_logLimiter.ShouldLog((type, exception.GetType()), _clock.HighResMonotonicClock, out var suppressed))
        {
            _log.Warning(
                exception, "{Server} failed to run the query {Type}: {Reason}{Suppressed}",
                replica.Settings.PersistenceId, type, exception.Message, LogRateLimiter.FormatSuppressed(suppressed));
        }
    }
}
