using System.Diagnostics;
using Akka.Persistence;
using Raft.Benchmarks.Load;

namespace Raft.Benchmarks.Entities;

/// <summary>
/// Requests that an entity persist events one at a time, until the count is reached or the token is cancelled. The response
/// is the list of latencies.
/// </summary>
internal sealed record WriteEvents(long Count, CancellationToken Stop);

/// <summary>Requests the number of events that the entity has recovered.</summary>
internal sealed record CountRecovered;

/// <summary>A persistent actor that writes 256-byte events, or records. The same actor is used with every journal.</summary>
internal sealed class BenchmarkEntity(string id) : UntypedPersistentActor
{
    /// <summary>Whether the events are records, which Akka's default serializer writes as JSON.</summary>
    public const string JsonSetting = "benchmark.json-events";

    public static readonly byte[] Payload = [.. Enumerable.Range(0, 256).Select(static number => (byte)number)];

    private readonly List<double> _milliseconds = [];
    private readonly object _event = Context.System.Settings.Config.GetBoolean(JsonSetting) ? Booking.Sample : Payload;
    private long _recovered;

    public override string PersistenceId => id;

    protected override void OnRecover(object message) => _recovered += message is byte[] { Length: 256 } or Booking ? 1 : 0;

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case WriteEvents write when _milliseconds.Count < write.Count && !write.Stop.IsCancellationRequested:
                var startedAt = Stopwatch.GetTimestamp();
                Persist(_event, _ =>
                {
                    _milliseconds.Add(Stopwatch.GetElapsedTime(startedAt).TotalMilliseconds);
                    Self.Tell(write, Sender);
                });
                break;
            case WriteEvents:
                Sender.Tell(_milliseconds, Self);
                break;
            case CountRecovered:
                Sender.Tell(_recovered, Self);
                break;
            default:
                Unhandled(message);
                break;
        }
    }
}
