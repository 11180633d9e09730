using System.Diagnostics;

namespace Raft.Actors.Telemetry;

/// <summary>
/// Follows a command through processes. Its cause travels with it, as W3C's <c>traceparent</c>: in messages, and beside its entry
/// in memory, but never in the log.
/// </summary>
internal static class Traces
{
    /// <summary>The length of a <c>traceparent</c>: 00-{32 digits}-{16 digits}-{2 digits}.</summary>
    public const int CauseLength = 55;

    public static ActivitySource Source { get; } = new(RaftTelemetry.ActivitySourceName, RaftTelemetry.Version);

    /// <summary>The span that the caller is in; null where there is none that anybody keeps.</summary>
    public static string? Current =>
        Activity.Current is { Recorded: true, IdFormat: ActivityIdFormat.W3C } span ? span.Id : null;

    /// <summary>
    /// The cause of a command, for as long as it is in memory; null where nobody listens. It goes into messages to followers,
    /// which have no room for whatever else a client may send.
    /// </summary>
    public static string? Kept(string? cause) => cause is { Length: CauseLength } && Source.HasListeners() ? cause : null;

    /// <summary>The cause of the last of some entries that is followed; null where none is, or nobody listens.</summary>
    public static string? CauseOf(ImmutableArray<LogEntry> entries)
    {
        if (Source.HasListeners())
        {
            for (var place = entries.Length - 1; place >= 0; place--)
            {
                if (entries[place].TraceParent is { } cause)
                {
                    return cause;
                }
            }
        }

        return null;
    }
}
