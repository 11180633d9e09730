using System.Diagnostics;

namespace Raft.Actors.Common.Telemetry;

/// <summary>
/// Traces a command across processes. Its W3C <c>traceparent</c> is propagated in messages and on the in-memory log entry,
/// but is never persisted.
/// </summary>
internal static class Traces
{
    /// <summary>The length of a <c>traceparent</c>: 00-{32 digits}-{16 digits}-{2 digits}.</summary>
    public const int TraceParentLength = 55;

    public static ActivitySource Source { get; } = new(RaftTelemetry.ActivitySourceName, RaftTelemetry.Version);

    /// <summary>The <c>traceparent</c> of the current activity, or null if there is no sampled W3C activity.</summary>
    public static string? Current =>
        Activity.Current is { Recorded: true, IdFormat: ActivityIdFormat.W3C } span ? span.Id : null;

    /// <summary>
    /// Returns the <c>traceparent</c> to keep on a command's in-memory entry, or null if there is no listener or its length
    /// is invalid. The length is checked because messages to followers have no room for an arbitrary string from a client.
    /// </summary>
    public static string? FilterTraceParent(string? traceParent) =>
        traceParent is { Length: TraceParentLength } && Source.HasListeners() ? traceParent : null;
}
