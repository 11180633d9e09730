using System.Diagnostics;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Common.Telemetry;

namespace Raft.Actors.Client;

/// <summary>Measures and traces one caller's request in a client's actor.</summary>
internal sealed class RequestTelemetry
{
    // A stream's command may be retried for hours.
    private const int MaxRetryEvents = 32;

    private readonly string _group;
    private readonly string _kind;
    private readonly TimeSpan _startedAt;
    private readonly Activity? _span;
    private readonly bool _ownsSpan;

    private RequestTelemetry(string group, ClientRequest request, IActorRef caller, TimeSpan now)
    {
        _group = group;
        _kind = request.Request switch { Apply => "apply", Read => "read", _ => "other" };
        _startedAt = now;

        // A task's span begins and ends on its caller's thread.
        _ownsSpan = caller is not ResponseTask;
        _span = _ownsSpan ? StartDetachedSpan(request.Request) : request.Span;
    }

    /// <summary>Begins to measure a request. Returns null if nothing listens, or for a poll, which is meant to wait.</summary>
    public static RequestTelemetry? Start(string group, ClientRequest request, IActorRef caller, TimeSpan now)
    {
        var isObserved = Traces.Source.HasListeners() || Instruments.ClientDuration.Enabled || Instruments.ClientRetries.Enabled
            || Instruments.ClientFailures.Enabled;
        return isObserved && request.Request is not ReadChanges ? new(group, request, caller, now) : null;
    }

    /// <summary>Returns the request to send to the servers.</summary>
    public IRaftRequest Propagate(IRaftRequest request) =>
        _ownsSpan ? RequestTracing.Propagate(request, _span, current: null) : request;

    /// <summary>Records that an attempt is followed by another.</summary>
    /// <param name="attempt">The attempt's number, from 1.</param>
    /// <param name="address">The address of its server.</param>
    /// <param name="failure">Its failure; null if it had no response.</param>
    public void OnRetry(int attempt, string address, RaftFailure? failure)
    {
        var reason = failure?.GetType().Name ?? "NoResponse";
        Instruments.ClientRetries.Add(1, new("group", _group), new("request", _kind), new("reason", reason));
        if (_span is { IsAllDataRequested: true, IsStopped: false } && attempt <= MaxRetryEvents)
        {
            _span.AddEvent(new ActivityEvent("raft.retry", tags: new() { ["reason"] = reason, ["server.address"] = address }));
        }
    }

    /// <summary>Records the response that the caller is about to get.</summary>
    public void OnResponse(object response, TimeSpan now)
    {
        var failure = response as RaftFailure;
        var outcome = failure?.Outcome switch
        {
            null => "success",
            RaftOutcome.NotDone => "not_done",
            RaftOutcome.Done => "done",
            _ => "unknown",
        };
        Instruments.ClientDuration.Record(
            (now - _startedAt).TotalSeconds, new("group", _group), new("request", _kind), new("outcome", outcome));
        if (failure is not null)
        {
            var reason = failure.GetType().Name;
            Instruments.ClientFailures.Add(
                1, new("group", _group), new("request", _kind), new("outcome", outcome), new("reason", reason));

            // The failure's message may quote the application's data.
            _span?.SetStatus(ActivityStatusCode.Error).SetTag("error.type", reason).SetTag("raft.outcome", outcome);
        }

        if (_ownsSpan && _span is not null)
        {
            var current = Activity.Current;
            _span.Dispose();
            Activity.Current = current;
        }
    }

    // The actor may be running on some caller's thread, whose current span it must neither join nor change.
    private static Activity? StartDetachedSpan(IRaftRequest request)
    {
        if (!Traces.Source.HasListeners())
        {
            return null;
        }

        var current = Activity.Current;
        Activity.Current = null;
        var span = RequestTracing.StartSpan(request);
        Activity.Current = current;
        return span;
    }
}
