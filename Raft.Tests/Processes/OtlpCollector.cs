using System.Collections.Concurrent;
using Google.Protobuf;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;

namespace Raft.Tests.Processes;

/// <summary>A span that a host has exported.</summary>
internal sealed record CollectedSpan(string Host, string TraceId, string Name);

/// <summary>
/// Receives the telemetry that hosts export over OTLP. The numbers in this class are field numbers of the OpenTelemetry
/// protocol.
/// </summary>
internal sealed class OtlpCollector : IAsyncDisposable
{
    private readonly ConcurrentQueue<ByteString> _metrics = new();
    private readonly ConcurrentQueue<ByteString> _traces = new();
    private readonly WebApplication _application;

    private OtlpCollector()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        _application = builder.Build();
        MapExportEndpoint("/v1/metrics", _metrics);
        MapExportEndpoint("/v1/traces", _traces);
    }

    public IEnumerable<CollectedSpan> Spans =>
        from export in _traces
        from resource in Fields(export, 1)
        let host = (from attribute in Fields(Fields(resource, 1).Single(), 1)
                    where Fields(attribute, 1).Single().ToStringUtf8() == "service.instance.id"
                    select Fields(Fields(attribute, 2).Single(), 1).Single().ToStringUtf8()).Single()
        from scope in Fields(resource, 2)
        from span in Fields(scope, 2)
        select new CollectedSpan(
            host, Convert.ToHexStringLower(Fields(span, 1).Single().Span), Fields(span, 5).Single().ToStringUtf8());

    public static async Task<OtlpCollector> StartAsync()
    {
        var collector = new OtlpCollector();
        await collector._application.StartAsync();
        return collector;
    }

    /// <summary>Returns whether any host has exported a metric with this name.</summary>
    public bool HasMetric(string name) =>
        _metrics.Any(export => export.Span.IndexOf(System.Text.Encoding.UTF8.GetBytes(name)) >= 0);

    /// <summary>Configures a host to export to this collector five times per second.</summary>
    public HostOptions ConfigureExport(HostOptions options) => options with
    {
        Environment = options.Environment.AddRange(new Dictionary<string, string>
        {
            ["OTEL_EXPORTER_OTLP_ENDPOINT"] = _application.Urls.Single(),
            ["OTEL_EXPORTER_OTLP_PROTOCOL"] = "http/protobuf",
            ["OTEL_METRIC_EXPORT_INTERVAL"] = "200",
            ["OTEL_BSP_SCHEDULE_DELAY"] = "200",
        }),
    };

    public ValueTask DisposeAsync() => _application.DisposeAsync();

    private static ImmutableArray<ByteString> Fields(ByteString message, int number)
    {
        var found = ImmutableArray.CreateBuilder<ByteString>();
        using var input = message.CreateCodedInput();
        while (input.ReadTag() is var tag && tag != 0)
        {
            if (WireFormat.GetTagWireType(tag) != WireFormat.WireType.LengthDelimited)
            {
                input.SkipLastField();
            }
            else if (input.ReadBytes() is var value && WireFormat.GetTagFieldNumber(tag) == number)
            {
                found.Add(value);
            }
        }

        return found.DrainToImmutable();
    }

    private void MapExportEndpoint(string path, ConcurrentQueue<ByteString> exports) =>
        _application.MapPost(
            path,
            async context => exports.Enqueue(await ByteString.FromStreamAsync(context.Request.Body, context.RequestAborted)));
}
