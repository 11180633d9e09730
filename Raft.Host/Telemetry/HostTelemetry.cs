using OpenTelemetry;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;
using Raft.Actors.Transport.Tls;

namespace Raft.Host.Telemetry;

/// <summary>
/// Exports this process's telemetry: to Prometheus at <c>/metrics</c>, and over OTLP if OpenTelemetry's standard environment
/// variables specify a collector. It is created before the servers, so that their startup is measured too.
/// </summary>
internal sealed class HostTelemetry : IDisposable
{
    // Includes the runtime's memory, garbage collection and thread metrics, and HTTP request metrics.
    private static readonly string[] Meters =
        [RaftTelemetry.MeterName, CertificateMeter.Name, "System.Runtime", "Microsoft.AspNetCore.Hosting"];

    private readonly MeterProvider _metrics;
    private readonly TracerProvider? _traces;

    /// <summary>Starts collecting telemetry.</summary>
    /// <param name="server">The server id, reported as the service instance id.</param>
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

    /// <summary>Maps the Prometheus endpoint <c>/metrics</c>.</summary>
    public void Map(IEndpointRouteBuilder routes) => routes.MapPrometheusScrapingEndpoint(
        path: null, _metrics, configureBranchedPipeline: null, optionsName: null);

    /// <summary>Flushes pending telemetry to the collector for a few seconds at most, and stops collecting.</summary>
    public void Dispose()
    {
        _traces?.Dispose();
        _metrics.Dispose();
    }
}
