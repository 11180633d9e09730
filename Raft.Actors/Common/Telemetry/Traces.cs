using System.Diagnostics;

namespace Raft.Actors.Common.Telemetry;

/// <summary>
/// Traces a command across processes. Its W3C <c>traceparent</c> is propagated in messages and on the in-memory log entry.
/// Only its timers and outbox messages store it.
/// </summary>
internal static class Traces
{
    /// <summary>The length of a <c>traceparent</c>: 00-{32 digits}-{16 digits}-{2 digits}.</summary>
    public const int TraceParentLength = 55;

    public const string CommandTypeTag = "raft.command.type";
    public const string QueryTypeTag = "raft.query.type";
    public const string RowsReadTag = "raft.rows_read";

    public static ActivitySource Source { get; } = new(RaftTelemetry.ActivitySourceName, RaftTelemetry.Version);

    /// <summary>The <c>traceparent</c> of the current activity, or null if there is no sampled W3C activity.</summary>
    public static string? Current =>
        Activity.Current is { Recorded: true, IdFormat: ActivityIdFormat.W3C } span ? span.Id : null;

    /// <summary>Starts the span of a step that a traced command has caused; null if it was not traced.</summary>
    /// <param name="name">The span's name.</param>
    /// <param name="cause">The command's <c>traceparent</c>.</param>
    /// <param name="isLinked">Whether the span begins a trace that links to the command's, which might never end
    /// otherwise.</param>
    public static Activity? Continue(string name, string? cause, bool isLinked = false)
    {
        if (cause is null || !ActivityContext.TryParse(cause, traceState: null, isRemote: true, out var context))
        {
            return null;
        }

        return isLinked
            ? Source.StartActivity(name, ActivityKind.Consumer, default(ActivityContext), links: [new ActivityLink(context)])
            : Source.StartActivity(name, ActivityKind.Internal, context);
    }

    /// <summary>
    /// Returns the <c>traceparent</c> to keep on a command's in-memory entry, or null if there is no listener or its length
    /// is invalid. The length is checked because messages to followers have no room for an arbitrary string from a client.
    /// </summary>
    public static string? FilterTraceParent(string? traceParent) =>
        traceParent is { Length: TraceParentLength } && Source.HasListeners() ? traceParent : null;
}
