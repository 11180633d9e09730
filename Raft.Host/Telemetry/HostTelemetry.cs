using Microsoft.Extensions.Logging.Console;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;
using Raft.Commands.Settings;

namespace Raft.Host.Telemetry;

/// <summary>Configures the host's logs, metrics and traces.</summary>
internal static class HostTelemetry
{
    /// <summary>Logs to the console and to the <see cref="LogTail"/>, as the section <c>Logging</c> configures.</summary>
    public static void AddLogging(this WebApplicationBuilder builder, string server)
    {
        var format = new LineFormatter(server);
        var tail = new LogTail(format);
        builder.Services.AddSingleton<ConsoleFormatter>(format).AddSingleton(tail);
        builder.Services.Configure<JsonConsoleFormatterOptions>(static json => json.TimestampFormat = "O");

        // Akka filters its own events, by a level that an operator can change at run time. The command line reports a failed
        // start.
        builder.Logging
            .AddFilter("Akka", LogLevel.Debug)
            .AddFilter("Raft", LogLevel.Debug)
            .AddFilter("Microsoft", LogLevel.Warning)
            .AddFilter("Microsoft.Extensions.Hosting", LogLevel.Critical)
            .AddConfiguration(builder.Configuration.GetSection("Logging"))
            .AddConsole(static console => console.FormatterName ??= LineFormatter.FormatName)
            .AddProvider(tail);
    }

    /// <summary>
    /// Exports metrics to Prometheus, and metrics and traces over OTLP if the standard variables name a collector.
    /// </summary>
    public static void AddTelemetry(this WebApplicationBuilder builder, string server)
    {
        var variables = ServerConfiguration.Variables().Where(static variable =>
            variable.Key.StartsWith("OTEL_", StringComparison.Ordinal));
        builder.Configuration.AddInMemoryCollection(variables!);
        var telemetry = builder.Services.AddOpenTelemetry()
            .ConfigureResource(resource =>
                resource.AddService("raft-host", serviceInstanceId: server).AddEnvironmentVariableDetector())
            .WithMetrics(static metrics =>
                metrics.AddMeter("System.Runtime", "Microsoft.AspNetCore.Hosting").AddPrometheusExporter());
        if (!string.IsNullOrEmpty(builder.Configuration["OTEL_EXPORTER_OTLP_ENDPOINT"]))
        {
            telemetry.WithMetrics(static metrics => metrics.AddOtlpExporter());
            telemetry.WithTracing(static traces => traces.AddSource("Microsoft.AspNetCore").AddOtlpExporter());
        }
    }
}
