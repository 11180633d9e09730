using Raft.Actors.Common;

namespace Raft.Actors.StateMachine.Replica.Workers;

/// <summary>From a <see cref="PacedReader"/> to its parent: the read has completed or failed.</summary>
internal sealed record ReadEnded(Exception? Failure);

/// <summary>Runs a long read step by step in the background, throttled to a byte rate, and then stops.</summary>
/// <param name="steps">Performs one step per element and yields the number of bytes read.</param>
/// <param name="resource">The resource being read, which is disposed when the actor stops.</param>
/// <param name="bytesPerSecond">The rate limit; 0 for unlimited.</param>
internal sealed class PacedReader(IEnumerable<long> steps, IDisposable? resource, long bytesPerSecond) : UntypedActor, IWithTimers
{
    // Read only this much per actor message, so that a stop takes effect soon and queries can share the thread.
    private const long BytesPerTurn = 256 * 1024;

    // Each step counts as at least this many bytes, because even a step that reads nothing takes CPU time.
    private const long MinBytesPerStep = 64;

    private readonly ByteRateLimiter _budget = new(bytesPerSecond);
    private IEnumerator<long>? _steps;

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Scheduler.HighResMonotonicClock;

    protected override void PreStart() => Self.Tell(Tick.Read);

    protected override void OnReceive(object message)
    {
        try
        {
            if (!TryRead())
            {
                End(null);
            }
            else if (_budget.GetDelay(Now) is { } delay)
            {
                Timers.StartSingleTimer(Tick.Read, Tick.Read, delay);
            }
            else
            {
                Self.Tell(Tick.Read);
            }
        }
        catch (Exception exception)
        {
            // The steps run application code. The parent decides how to handle an exception.
            End(exception);
        }
    }

    protected override void PostStop()
    {
        using (resource)
        {
            _steps?.Dispose();
        }
    }

    private bool TryRead()
    {
        _steps ??= steps.GetEnumerator();
        var bytes = 0L;
        while (bytes < BytesPerTurn)
        {
            if (!_steps.MoveNext())
            {
                return false;
            }

            bytes += Math.Max(_steps.Current, MinBytesPerStep);
        }

        _budget.Consume(bytes, Now);
        return true;
    }

    private void End(Exception? failure)
    {
        Context.Parent.Tell(new ReadEnded(failure));
        Context.Stop(Self);
    }

    private enum Tick
    {
        Read,
    }
}
