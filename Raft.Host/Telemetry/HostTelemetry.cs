using OpenTelemetry;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;
using Raft.Actors.Remoting.Sockets.Tls;
using Raft.Actors.Telemetry;

namespace Raft.Host.Telemetry;

/// <summary>
/// Gives what this process measures to whoever watches it: to Prometheus, which asks for <c>/metrics</c>, and to a collector
/// over OTLP, if OpenTelemetry's own environment variables name one. It measures from the start, so it exists before the
/// servers that it tells of.
/// </summary>
internal sealed class HostTelemetry : IDisposable
{
    // The runtime's memory, garbage collection and threads; requests over HTTP.
    private static readonly string[] Meters =
        [RaftTelemetry.MeterName, CertificateMeter.Name, "System.Runtime", "Microsoft.AspNetCore.Hosting"];

    private readonly MeterProvider _metrics;
    private readonly TracerProvider? _traces;

    /// <summary>Begins to measure.</summary>
    /// <param name="server">The server's id, by which a collector tells this process from others.</param>
    public HostTelemetry(string server)
    {
        var metrics = Sdk.CreateMeterProviderBuilder()
            .ConfigureResource(Describe)
            .AddMeter(Meters)
            .AddPrometheusExporter();
        if (!string.IsNullOrEmpty(Environment.GetEnvironmentVariable("OTEL_EXPORTER_OTLP_ENDPOINT")))
        {
            metrics.AddOtlpExporter();
            _traces = Sdk.CreateTracerProviderBuilder()
                .ConfigureResource(Describe)
                .AddSource(RaftTelemetry.ActivitySourceName, "Microsoft.AspNetCore")
                .AddOtlpExporter()
                .Build();
        }

        _metrics = metrics.Build();

        void Describe(ResourceBuilder resource) =>
            resource.AddService("raft-host", serviceInstanceId: server).AddEnvironmentVariableDetector();
    }

    /// <summary>Answers at <c>/metrics</c>.</summary>
    public void Map(IEndpointRouteBuilder routes) => routes.MapPrometheusScrapingEndpoint(
        path: null, _metrics, configureBranchedPipeline: null, optionsName: null);

    /// <summary>Sends what a collector has not yet, for a few seconds at most, and ends.</summary>
    public void Dispose()
    {
        _traces?.Dispose();
        _metrics.Dispose();
    }
}
