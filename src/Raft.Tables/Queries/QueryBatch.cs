using Akka.Event;
using Raft.Actors.Common.Dispatch;

namespace Raft.Tables.Queries;

/// <summary>
/// Queries that one worker runs in turn, so that point reads share the cost of waking it. The actor may take back those that
/// have not started. When the worker is done, it sends the batch to the actor.
/// </summary>
/// <param name="runs">The queries; at least one.</param>
/// <param name="reader">The instance of the state machine that only this batch uses, so that handlers need no locks.</param>
/// <param name="services">The replica's services.</param>
internal sealed class QueryBatch(List<QueryRun> runs, TypedStateMachine reader, QueryServices services)
    : IDeadLetterSuppression, INoSerializationVerificationNeeded
{
    private static readonly TimeSpan FlushInterval = TimeSpan.FromMilliseconds(2);

    // The number of runs that the worker has taken. It is negated when the batch is closed.
    private int _taken = 1;

    public IReadOnlyList<QueryRun> Runs => runs;

    public TypedStateMachine Reader => reader;

    public TimeSpan StartedAt { get; } = services.Clock.HighResMonotonicClock;

    /// <summary>The last run that the worker has taken. All earlier ones have ended.</summary>
    public QueryRun Current => runs[Taken - 1];

    /// <summary>When the actor has ended <see cref="Current"/>; null if it has not.</summary>
    public TimeSpan? CancelledAt { get; set; }

    public int Taken => Math.Abs(Volatile.Read(ref _taken));

    /// <summary>Runs on a worker.</summary>
    public void Execute()
    {
        var flushedAt = StartedAt;
        Current.Execute(reader, services);
        while (TryTakeNext())
        {
            // A slow command may keep the actor from taking back the rest, and the first callers need not wait for that.
            var now = services.Clock.HighResMonotonicClock;
            if (now - flushedAt >= FlushInterval)
            {
                flushedAt = now;
                Respond();
            }

            Current.Execute(reader, services);
        }

        reader.ReleaseRows();

        // No handler runs any more, so the clients can continue on this thread.
        using var turn = Turn.Begin();
        Respond();
        services.Self.Tell(this, services.Self);
    }

    /// <summary>Keeps the worker from taking further runs.</summary>
    public void Close()
    {
        while (Volatile.Read(ref _taken) is > 0 and var taken)
        {
            Interlocked.CompareExchange(ref _taken, -taken, taken);
        }
    }

    private void Respond()
    {
        foreach (var run in runs)
        {
            run.SendResponse(services.Self);
        }
    }

    private bool TryTakeNext()
    {
        var taken = Volatile.Read(ref _taken);
        return taken > 0 && taken < runs.Count && Interlocked.CompareExchange(ref _taken, taken + 1, taken) == taken;
    }
}
