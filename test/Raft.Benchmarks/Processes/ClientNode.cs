using System.Globalization;
using Akka.Actor;
using Akka.Configuration;
using OpenTelemetry.Metrics;
using Raft.Benchmarks.Load;
using Raft.Host.Settings;

namespace Raft.Benchmarks.Processes;

/// <summary>A client-only process beside a <see cref="NodeGroup"/>. It takes the commands that a comparison needs.</summary>
internal static class ClientNode
{
    public static async Task<int> RunAsync(string file, string[] contacts)
    {
        var config = ConfigurationFactory.ParseString(File.ReadAllText(file)).WithFallback(NodeConfiguration.Defaults());
        using var telemetry = OpenTelemetry.Sdk.CreateMeterProviderBuilder()
            .AddMeter(RaftTelemetry.MeterName, "System.Runtime").AddPrometheusExporter().Build();
        var system = ActorSystem.Create("raft", config);
        var client = RaftClient.Start(system, new() { Group = config.GetString("raft.group"), Contacts = [.. contacts] });
        while (await Console.In.ReadLineAsync() is { } line && line != "quit")
        {
            Console.WriteLine(line.Split(' ') switch
            {
                ["status"] => new NodeStatus("Client", 0, 0, 0, 0, 0).Encode(),
                [var way and (BookingActors.ByTell or BookingActors.ByTellApply), var clients, _, _, _, var seconds] =>
                    (await BookingActors.RunAsync(system, client.Actor, way, Parse(clients), Parse(seconds))).Encode(),
                [ResourceUsage.Command] => ResourceUsage.OfThisProcess(),
                _ => $"unknown command {line}",
            });
        }

        await system.Terminate();
        return 0;
    }

    private static int Parse(string number) => int.Parse(number, CultureInfo.InvariantCulture);
}
