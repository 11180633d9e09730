namespace Raft;

/// <summary>
/// The names under which the library publishes its metrics and traces. See docs/reference/metrics.md for the list of
/// instruments and spans.
/// </summary>
/// <example>
/// Export both with OpenTelemetry:
/// <code>
/// services.AddOpenTelemetry()
///     .WithMetrics(metrics => metrics.AddMeter(RaftTelemetry.MeterName))
///     .WithTracing(traces => traces.AddSource(RaftTelemetry.ActivitySourceName));
/// </code>
/// </example>
public static class RaftTelemetry
{
    /// <summary>The name of the library's <c>Meter</c>.</summary>
    public const string MeterName = "Raft.Actors";

    /// <summary>The name of the library's <c>ActivitySource</c>.</summary>
    public const string ActivitySourceName = "Raft.Actors";

    /// <summary>The library version that the meter and the activity source report.</summary>
    internal static string Version { get; } = typeof(RaftTelemetry).Assembly.GetName().Version!.ToString(3);
}
