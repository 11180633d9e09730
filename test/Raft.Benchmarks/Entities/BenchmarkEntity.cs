using System.Diagnostics;
using Akka.Persistence;

namespace Raft.Benchmarks.Entities;

/// <summary>Write events one by one, until there are so many or the time is over. The answer is their latencies.</summary>
internal sealed record WriteEvents(long Count, CancellationToken Stop);

/// <summary>The answer is the number of events that the entity has recovered.</summary>
internal sealed record CountRecovered;

/// <summary>A persistent actor with events of 256 bytes, the same for each journal.</summary>
internal sealed class BenchmarkEntity(string id) : UntypedPersistentActor
{
    public static readonly byte[] Payload = [.. Enumerable.Range(0, 256).Select(static number => (byte)number)];

    private readonly List<double> _milliseconds = [];
    private long _recovered;

    public override string PersistenceId => id;

    protected override void OnRecover(object message) => _recovered += message is byte[] { Length: 256 } ? 1 : 0;

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case WriteEvents write when _milliseconds.Count < write.Count && !write.Stop.IsCancellationRequested:
                var begun = Stopwatch.GetTimestamp();
                Persist(Payload, _ =>
                {
                    _milliseconds.Add(Stopwatch.GetElapsedTime(begun).TotalMilliseconds);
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
