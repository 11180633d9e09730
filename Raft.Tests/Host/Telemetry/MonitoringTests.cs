using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using OpenTelemetry.Metrics;
using Raft.Actors.Transport.Tls;
using Raft.Host.Telemetry;
using Raft.Tests.Actors.Common.Telemetry;
using Raft.Tests.Documentation;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Host.Telemetry;

/// <summary>Tests the host's <c>/metrics</c> endpoint against the queries in <c>deploy/monitoring</c>.</summary>
/// <remarks>
/// This class must not run in parallel with others. When any web application in the process stops, OpenTelemetry 1.21 drops
/// the HTTP metrics of all the others (opentelemetry-dotnet, issue 6412). A real host has only one web application.
/// </remarks>
[Collection(NonParallelTests.Name)]
[Trait("Category", LongTest.Category)]
public sealed partial class MonitoringTests
{
    [Fact]
    public async Task Alerts_and_dashboard_query_only_exported_series_and_labels()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.AddTelemetry("n1");
        builder.Services.ConfigureOpenTelemetryMeterProvider(
            static metrics => metrics.AddMeter(RaftTelemetry.MeterName, CertificateMeter.Name));
        await using var application = builder.Build();
        application.MapPrometheusScrapingEndpoint();
        await application.StartAsync();
        var server = MetricNamesTests.MeasureEverything("monitoring");
        string exported;
        try
        {
            using var client = new HttpClient { BaseAddress = new Uri(application.Urls.Single()) };

            // The first request is itself measured, and appears once the exporter collects again.
            using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(20));
            do
            {
                exported = await client.GetStringAsync("/metrics", timeout.Token);
            }
            while (!exported.Contains("http_server_request_duration_seconds", StringComparison.Ordinal));
        }
        finally
        {
            server.End();
        }

        var series = Series().Matches(exported).Select(static match => match.Value).ToHashSet();

        // The last four are labels of the scrape target, which Prometheus or its relabeling adds.
        var labels = Labels().Matches(exported).Select(static match => match.Groups[1].Value)
            .Concat(["instance", "job", "namespace", "cluster"]).ToHashSet();
        foreach (var file in new[] { "deploy/monitoring/alerts.yml", "deploy/monitoring/dashboard.json" })
        {
            var text = string.Join('\n', RepositoryFiles.Lines(file));
            var queried = Series().Matches(text).Select(static match => match.Value).Distinct().ToArray();
            Assert.NotEmpty(queried);
            Assert.Empty(queried.Except(series));
            Assert.Empty(Groupings().Matches(text).SelectMany(static match => match.Groups[1].Value.Split(", ")).Except(labels));
            Assert.Empty(Labels().Matches(text).Select(static match => match.Groups[1].Value).Except(labels));
        }
    }

    [GeneratedRegex(@"\b(raft|dotnet|http_server)_\w+")]
    private static partial Regex Series();

    [GeneratedRegex(@"[{,](\w+)=~?\\?""")]
    private static partial Regex Labels();

    [GeneratedRegex(@"\b(?:by|on) \(([^)]+)\)")]
    private static partial Regex Groupings();
}
