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

    private readonly IActorRef _raft;
    private readonly Func<IRaftRequest> _next;
    private readonly long _measureFrom;
    private readonly Task _until;
    private readonly TaskCompletionSource<ClientResult> _finished;
    private readonly List<double> _latencies = [];
    private long _failures;
    private long _sentAt;

    public ClosedLoopClient(
        IActorRef raft, Func<IRaftRequest> next, long measureFrom, Task until, TaskCompletionSource<ClientResult> finished)
    {
        _raft = raft;
        _next = next;
        _measureFrom = measureFrom;
        _until = until;
        _finished = finished;
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => Send();

    protected override void OnReceive(object message)
    {
        var now = Stopwatch.GetTimestamp();
        var isFailed = message is not (Applied or ReadResult or Tick.RetryDue);
        if (isFailed)
        {
            _failures++;
        }
        else if (message is not Tick.RetryDue && _sentAt >= _measureFrom)
        {
            _latencies.Add(Stopwatch.GetElapsedTime(_sentAt, now).TotalMilliseconds);
        }

        if (_until.IsCompleted)
        {
            _finished.SetResult(new ClientResult(_latencies, _failures));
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
        var request = _next();
        _sentAt = Stopwatch.GetTimestamp();
        _raft.Tell(request, Self);
    }

    private enum Tick
    {
        RetryDue,
    }
}

/// <summary>One client's measurements.</summary>
internal sealed record ClientResult(List<double> Latencies, long Failures);
