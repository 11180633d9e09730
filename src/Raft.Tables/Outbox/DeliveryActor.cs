using Akka.Event;

namespace Raft.Tables.Outbox;

/// <summary>
/// Delivers outbox messages to an application's actor, the target. Nothing can take a message out of a mailbox, so each waits
/// here until the target has taken the previous one. Its timeout begins only once the target has taken it too.
/// </summary>
internal sealed class DeliveryActor : UntypedActor, IWithTimers
{
    // A probe to a remote actor may be lost.
    private const int TimeoutsPerProbe = 10;
    private const int MaxTimeoutDoublings = 3;

    private readonly List<Request> _unsent = [];

    // The requests that await a response, in the order sent.
    private readonly List<Request> _sent = [];

    // The last of them, until the target has taken its message.
    private Request? _inMailbox;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Request request:
                _unsent.Add(request);
                break;
            case Recall recall:
                OnRecall(recall.Request);
                break;
            case ProbeEnded probe:
                OnProbeEnded(probe.Request, probe.IsTaken);
                break;
            case TimeoutElapsed elapsed:
                OnTimeoutElapsed(elapsed.Request, elapsed.Remaining);
                break;
            case AskEnded ended:
                OnAskEnded(ended.Request, ended.Response);
                break;
            default:
                Unhandled(message);
                break;
        }

        while (_inMailbox is null && _unsent.Count > 0)
        {
            SendNext();
        }
    }

    protected override void PostStop()
    {
        foreach (var request in _sent.Concat(_unsent))
        {
            request.Result.SetException(
                new InvalidOperationException($"delivery to {request.Target.Path} stopped before it responded"));
        }
    }

    private void SendNext()
    {
        var request = _unsent[0];
        _unsent.RemoveAt(0);
        try
        {
            request.Delivery.ThrowIfRecalled();
            var ask = request.Target.Ask<object>(request.Message, Timeout.InfiniteTimeSpan, request.Abandoned.Token);
            NotifyWhenEnded(ask, response => new AskEnded(request, response));
        }
        catch (Exception failure)
        {
            request.Result.SetException(failure);
            return;
        }

        _sent.Add(request);
        _inMailbox = request;
        Probe(request);
    }

    /// <summary>Sends a probe that follows a message through the mailbox. Akka responds to it for every actor.</summary>
    private void Probe(Request request)
    {
        var timeout = TimeoutsPerProbe * request.Delivery.Timeout;
        var ask = request.Target.Ask<object>(new Identify(null), timeout, request.Abandoned.Token);
        NotifyWhenEnded(ask, response => new ProbeEnded(request, IsTaken: response.Exception is null));
    }

    private void OnRecall(Request request)
    {
        if (_unsent.Remove(request))
        {
            request.Result.SetException(new DeliveryRecalledException());
        }
    }

    private void OnProbeEnded(Request request, bool isTaken)
    {
        if (request != _inMailbox)
        {
            return;
        }

        if (isTaken)
        {
            _inMailbox = null;
            StartTimeout(request, request.Timeouts);
        }
        else
        {
            Probe(request);
        }
    }

    private void OnTimeoutElapsed(Request request, int remaining)
    {
        if (request.HasAdvanced)
        {
            request.HasAdvanced = false;
            StartTimeout(request, request.Timeouts);
        }
        else if (remaining > 0)
        {
            StartTimeout(request, remaining);
        }
        else
        {
            // This ends the Ask, unless its response has just arrived. AskEnded follows in both cases.
            request.Abandoned.Cancel();
        }
    }

    private void OnAskEnded(Request request, Task<object> response)
    {
        Timers.Cancel(request);
        request.Abandoned.Cancel();
        var position = _sent.IndexOf(request);
        _sent.RemoveAt(position);
        if (request == _inMailbox)
        {
            _inMailbox = null;
        }

        if (response.IsCanceled)
        {
            request.Result.SetException(new TimeoutException(
                $"{request.Target.Path} did not respond within {request.Timeouts * request.Delivery.Timeout.TotalSeconds} s; "
                + "it may have thrown or stopped. Respond with Status.Success or Status.Failure"));
            return;
        }

        // The target may queue the work elsewhere. Later messages must not time out while that queue advances.
        foreach (var later in _sent.Skip(position))
        {
            later.HasAdvanced = true;
        }

        request.Result.SetFromTask(response);
    }

    private void StartTimeout(Request request, int count) =>
        Timers.StartSingleTimer(request, new TimeoutElapsed(request, count - 1), request.Delivery.Timeout);

    private void NotifyWhenEnded(Task<object> ask, Func<Task<object>, Notification> toNotification)
    {
        var self = Self;
        _ = ask.ContinueWith(
            ended => self.Tell(toNotification(ended), ActorRefs.NoSender),
            CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
    }

    /// <summary>One attempt to deliver a message. Once it is sent to this actor, its sender only awaits the result.</summary>
    internal sealed class Request(IActorRef target, object message, OutboxDelivery delivery, CancellationTokenSource abandoned)
        : INoSerializationVerificationNeeded
    {
        public IActorRef Target => target;

        public object Message => message;

        public OutboxDelivery Delivery => delivery;

        /// <summary>Ends the waits for the response and for the probe.</summary>
        public CancellationTokenSource Abandoned => abandoned;

        /// <summary>Completes with the target's response.</summary>
        public TaskCompletionSource<object> Result { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>
        /// How many timeouts to wait. An actor that has thrown looks like one that has passed the work to a task or a child,
        /// whose late success must count.
        /// </summary>
        public int Timeouts => 1 << Math.Min(delivery.Attempt, MaxTimeoutDoublings);

        /// <summary>Whether an earlier request has had its response since this one's timeout last elapsed.</summary>
        public bool HasAdvanced { get; set; }
    }

    internal abstract record Notification : INoSerializationVerificationNeeded, IDeadLetterSuppression;

    /// <summary>Withdraws a request, unless its message has been sent.</summary>
    internal sealed record Recall(Request Request) : Notification;

    private sealed record ProbeEnded(Request Request, bool IsTaken) : Notification;

    private sealed record TimeoutElapsed(Request Request, int Remaining) : Notification;

    private sealed record AskEnded(Request Request, Task<object> Response) : Notification;
}
