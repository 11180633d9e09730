using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using Raft.Actors.Common.Telemetry;
using Raft.Actors.Transport.Tls;
using Raft.Persistence.Client;
using static Raft.Tests.Documentation.Reference.MarkdownText;

namespace Raft.Tests.Documentation.Reference;

/// <summary>Lists the instruments of the library's meters, with the descriptions that they export.</summary>
internal static class MetricsPage
{
    public static List<string> Generate()
    {
        (string Heading, string Meter, Type Owner)[] meters =
        [
            ("Servers and clients", RaftTelemetry.MeterName, typeof(Instruments)),
            ("Entities", EntityMetrics.MeterName, typeof(EntityMetrics)),
            ("Certificates", CertificateMeter.Name, typeof(CertificateMeter)),
        ];
        Array.ForEach(meters, static meter => RuntimeHelpers.RunClassConstructor(meter.Owner.TypeHandle));
        ConcurrentQueue<Instrument> instruments = [];
        using var listener = new MeterListener { InstrumentPublished = (instrument, _) => instruments.Enqueue(instrument) };
        listener.Start();

        // MetricNamesTests checks these tags against real measurements.
        var tags = RepositoryFiles.Lines("Raft.Tests/Actors/Common/Telemetry/Golden/metrics.txt")
            .Select(static line => line.Split(" | "))
            .SelectMany(static cells => cells[3].Split(' ').Except(["group", "server", "or"]).Select(tag => (cells[0], tag)))
            .ToLookup(static pair => pair.Item1, static pair => $" Tag: `{pair.tag}`.");

        List<string> lines = [];
        foreach (var (heading, meter, _) in meters)
        {
            lines.AddRange([string.Empty, $"## {heading}", .. Paragraph($"The meter is `{meter}`.")]);
            lines.AddRange(Table("Name", "Type", "Description"));
            lines.AddRange(instruments.Where(instrument => instrument.Meter.Name == meter)
                .OrderBy(static instrument => instrument.Name, StringComparer.Ordinal)
                .Select(instrument => Row(
                    $"`{instrument.Name}`",
                    TypeOf(instrument),
                    Escape(instrument.Description!) + string.Concat(tags[instrument.Name]))));
        }

        return lines;
    }

    private static string TypeOf(Instrument instrument)
    {
        var kind = instrument.IsObservable ? "gauge" : instrument.GetType().Name.Split('`')[0].ToLowerInvariant();
        return instrument.Unit switch
        {
            "s" => $"{kind}, seconds",
            "d" => $"{kind}, days",
            "By" => $"{kind}, bytes",
            _ => kind,
        };
    }
}
