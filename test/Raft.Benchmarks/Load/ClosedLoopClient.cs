using System.Diagnostics;
using Akka.Actor;

namespace Raft.Benchmarks.Load;

/// <summary>
/// A client actor that sends one request at a time and waits for each response, until a given task completes.
/// </summary>
internal sealed class ClosedLoopClient : UntypedActor, IWithTimers
{
    /// <summary>
    /// The delay after a failure. Without it, immediate retries would saturate the CPU while there is no leader.
    /// </summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(20);

    private readonly Action<IActorRef> _send;
    private readonly long _measureFrom;
    private readonly Task _until;
    private readonly TaskCompletionSource<ClientResult> _finished;
    private readonly List<double> _latencies = [];
    private long _failures;
    private object? _firstFailure;
    private long _sentAt;

    public ClosedLoopClient(Action<IActorRef> send, long measureFrom, Task until, TaskCompletionSource<ClientResult> finished)
    {
        _send = send;
        _measureFrom = measureFrom;
        _until = until;
        _finished = finished;
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => Send();

    protected override void OnReceive(object message)
    {
        var now = Stopwatch.GetTimestamp();
        var isFailed = message is not (Applied or Applied<Akka.Done> or ReadResult or Tick.RetryDue);
        if (isFailed)
        {
            _failures++;
            _firstFailure ??= message;
        }
        else if (message is not Tick.RetryDue && _sentAt >= _measureFrom)
        {
            _latencies.Add(Stopwatch.GetElapsedTime(_sentAt, now).TotalMilliseconds);
        }

        if (_until.IsCompleted)
        {
            _finished.SetResult(new ClientResult(_latencies, _failures, _firstFailure));
            Context.Stop(Self);
            return;
        }

        if (isFailed)
        {
            Timers.StartSingleTimer(Tick.RetryDue, Tick.RetryDue, RetryDelay);
            return;
        }

        Send();
    }

    private void Send()
    {
        _sentAt = Stopwatch.GetTimestamp();
        _send(Self);
    }

    private enum Tick
    {
        RetryDue,
    }
}

/// <summary>One client's measurements.</summary>
internal sealed record ClientResult(List<double> Latencies, long Failures, object? FirstFailure = null);
