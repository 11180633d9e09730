using System.Diagnostics;
using Raft.Actors.Common.Telemetry;
using Raft.Actors.Protocol.Payloads;

namespace Raft.Actors.Client;

/// <summary>Joins a command or a query to its caller's trace.</summary>
internal static class RequestTracing
{
    /// <summary>
    /// Gives a message the current span as its parent, unless it has one. Call it on the sender's thread. An unsampled span
    /// counts too, or the request would begin a trace of its own.
    /// </summary>
    public static object CaptureParent(object message)
    {
        if (Activity.Current is not { IdFormat: ActivityIdFormat.W3C } span || !(span.Recorded || Traces.Source.HasListeners()))
        {
            return message;
        }

        return message switch
        {
            IRaftRequest request when ParentOf(request) is null => WithParent(request, span.Id),
            ClientRequest wrapped when ParentOf(wrapped.Request) is null =>
                wrapped with { Request = WithParent(wrapped.Request, span.Id) },
            _ => message,
        };
    }

    /// <summary>
    /// Starts a request's span below its parent, or else below the current span. Only a command may begin a trace, because the
    /// library itself reads all the time.
    /// </summary>
    public static Activity? StartSpan(IRaftRequest request)
    {
        if (!Traces.Source.HasListeners())
        {
            return null;
        }

        var hasParent = ActivityContext.TryParse(ParentOf(request), traceState: null, out var parent);
        var (tag, payload) = request switch
        {
            Apply apply => (Traces.CommandTypeTag, apply.Command),
            Read read when hasParent || Traces.Current is not null => (Traces.QueryTypeTag, read.Query),
            _ => (null, null),
        };
        return tag is null
            ? null
            : Traces.Source.StartActivity("raft.request", ActivityKind.Client, parent)
                ?.SetTag(tag, PayloadCodec.IsLiveObject(payload) ? payload!.GetType().Name : null);
    }

    /// <summary>Returns a request with the parent of the servers' spans, or without one if its trace is not sampled.</summary>
    /// <param name="request">The request.</param>
    /// <param name="span">The request's own span; null if this process records none.</param>
    /// <param name="current">The caller's sampled span, if it is known.</param>
    public static IRaftRequest Propagate(IRaftRequest request, Activity? span, string? current)
    {
        var given = ParentOf(request);
        var parent = span is { Recorded: true } ? span.Id : given ?? current;
        if (ActivityContext.TryParse(parent, traceState: null, out var context)
            && !context.TraceFlags.HasFlag(ActivityTraceFlags.Recorded))
        {
            parent = null;
        }

        return parent == given ? request : WithParent(request, parent);
    }

    private static string? ParentOf(IRaftRequest request) => request switch
    {
        Apply apply => apply.TraceParent,
        Read read => read.TraceParent,
        _ => null,
    };

    private static IRaftRequest WithParent(IRaftRequest request, string? parent) => request switch
    {
        Apply apply => apply with { TraceParent = parent },
        Read read => read with { TraceParent = parent },
        _ => request,
    };
}
