namespace Raft.Actors.Client;

/// <summary>The progress of a watch.</summary>
/// <param name="Message">The message for the subscriber; null if nothing has changed.</param>
/// <param name="Next">The revision from which a later watch resumes.</param>
internal sealed record WatchStep(object? Message, long Next);

/// <summary>
/// Runs one watch of keys or rows, and delivers its steps to an actor at that actor's pace. At most one message is
/// unacknowledged, and one more is buffered.
/// </summary>
internal sealed class WatchActor(IWatchRequest watch, RaftClient client) : UntypedActor, IWithTimers, IDisposable
{
    private CancellationTokenSource _reader = new();
    private long _nextUndelivered = watch.From;
    private bool _hasStarted;
    private bool _isAwaitingAck;
    private bool _startsOverOnAck;
    private StepRead? _buffered;

    /// <inheritdoc />
    public ITimerScheduler Timers { get; set; } = null!;

    // Akka would compile an expression for each watch, in the client's actor.
    public static Props Props(IWatchRequest watch, RaftClient client) => Akka.Actor.Props.Create<WatchActor>(watch, client);

    /// <summary>Returns the reason why a watch cannot start, or null if it can.</summary>
    /// <param name="watch">The request.</param>
    /// <param name="activeWatches">The number of watches that the client already has.</param>
    /// <param name="settings">The client's settings.</param>
    public static string? GetRejectionReason(IWatchRequest watch, int activeWatches, RaftClientSettings settings) => watch switch
    {
        { Subscriber: IActorRefScope { IsLocal: false } } => $"{watch.Subscriber.Path} is in another process",
        { From: < 0 } => $"{watch.From} is not a valid log index",
        _ when activeWatches >= settings.MaxWatches =>
            $"the client already has {settings.MaxWatches} watches ({nameof(settings.MaxWatches)}); raise that limit",
        _ => null,
    };

    public void Dispose() => _reader.Dispose();

    /// <inheritdoc />
    protected override void PreStart()
    {
        Context.Watch(watch.Subscriber);
        _ = ReadAsync(Self, _reader.Token);
    }

    /// <inheritdoc />
    protected override void PostStop() => _reader.Cancel();

    /// <inheritdoc />
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case StepRead { Reader.IsCancellationRequested: true } or ReadFailed { Reader.IsCancellationRequested: true }:
                break;
            case StepRead { Step.Message: not null } read when _isAwaitingAck:
                _buffered = read;
                break;
            case StepRead read:
                Deliver(read);
                break;
            case ContinueWatch:
                OnContinue();
                break;
            case Tick.AckTimeout:
                Interrupt(WatchEnded.BySlowSubscriber(_nextUndelivered, client.Settings.WatchAckTimeout));
                break;
            case ReadFailed { Cause: RaftRequestException failed }:
                Interrupt(WatchEnded.ByFailure(_nextUndelivered, failed.Failure));
                break;
            case ReadFailed failure:
                Interrupt(new WatchEnded(_nextUndelivered, WatchEnd.Refused, failure.Cause.Message));
                break;
            case StopWatching or Terminated:
                Context.Stop(Self);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>Sends each step to the actor, and waits until that has passed it on.</summary>
    private async Task ReadAsync(IActorRef actor, CancellationToken stopped)
    {
        try
        {
            await foreach (var step in watch.ReadStepsAsync(client).WithCancellation(stopped).ConfigureAwait(false))
            {
                // Rows are decoded in the continuation, which must stay off the actor's thread.
                var demand = client.Environment.NewResponse();
                actor.Tell(new StepRead(step, demand, stopped), ActorRefs.NoSender);
                await demand.Task.WaitAsync(stopped).ConfigureAwait(false);
            }
        }
        catch (Exception failure) when (!stopped.IsCancellationRequested)
        {
            actor.Tell(new ReadFailed(failure, stopped), ActorRefs.NoSender);
        }
    }

    private void OnContinue()
    {
        _isAwaitingAck = false;
        Timers.Cancel(Tick.AckTimeout);
        if (_startsOverOnAck)
        {
            StartOver();
        }
        else if (_buffered is { } buffered)
        {
            _buffered = null;
            Deliver(buffered);
        }
    }

    private void Deliver(StepRead read)
    {
        if (!_hasStarted)
        {
            _hasStarted = true;
            watch.Subscriber.Tell(new WatchStarted(), Self);
        }

        _nextUndelivered = read.Step.Next;
        if (read.Step.Message is { } changes)
        {
            _isAwaitingAck = true;
            Timers.StartSingleTimer(Tick.AckTimeout, Tick.AckTimeout, client.Settings.WatchAckTimeout);
            watch.Subscriber.Tell(changes, Self);
        }

        read.Demand.SetResult(read);
    }

    private void Interrupt(WatchEnded end)
    {
        watch.Subscriber.Tell(end, Self);
        if (!watch.CanStartOver || end.End == WatchEnd.Refused)
        {
            Context.Stop(Self);
            return;
        }

        _reader.Cancel();
        _buffered = null;
        Timers.Cancel(Tick.AckTimeout);

        // A subscriber that has not acknowledged its last message must get no other.
        _startsOverOnAck = _isAwaitingAck;
        if (!_isAwaitingAck)
        {
            StartOver();
        }
    }

    private void StartOver()
    {
        _startsOverOnAck = false;
        _hasStarted = false;
        _reader.Dispose();
        _reader = new CancellationTokenSource();
        _ = ReadAsync(Self, _reader.Token);
    }

    private sealed record StepRead(WatchStep Step, TaskCompletionSource<object> Demand, CancellationToken Reader)
        : INoSerializationVerificationNeeded;

    private sealed record ReadFailed(Exception Cause, CancellationToken Reader) : INoSerializationVerificationNeeded;

    private enum Tick
    {
        AckTimeout,
    }
}
