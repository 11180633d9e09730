namespace Raft.Actors.Client;

/// <summary>
/// Runs one watch. It polls the servers through its parent, the client's actor, and delivers changes at the subscriber's
/// pace. If a server fails, polling resumes on another from the same index. At most one batch is unacknowledged and one more
/// is buffered.
/// </summary>
internal sealed class WatchActor(Watch watch, RaftClientSettings settings)
    : UntypedActor, IWithTimers
{
    private readonly WatchCursor _cursor = new(watch.From, watch.Prefix, settings);
    private long _nextUndelivered = watch.From;
    private bool _isAwaitingAck;
    private ChangesRead? _buffered;

    /// <inheritdoc />
    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Returns the reason why a watch cannot start, or null if it can.</summary>
    /// <param name="watch">The request.</param>
    /// <param name="activeWatches">The number of watches that the client already has.</param>
    /// <param name="settings">The client's settings.</param>
    public static string? GetRejectionReason(IWatchRequest watch, int activeWatches, RaftClientSettings settings) => watch switch
    {
        { Subscriber: IActorRefScope { IsLocal: false } } => $"{watch.Subscriber.Path} is in another process",
        { From: < 0 } => $"{watch.From} is not a valid log index",
        _ when activeWatches >= settings.MaxWatches =>
            $"the client already has {settings.MaxWatches} watches ({nameof(settings.MaxWatches)})",
        _ => null,
    };

    /// <inheritdoc />
    protected override void PreStart()
    {
        Context.Watch(watch.Subscriber);
        watch.Subscriber.Tell(new WatchStarted(), Self);
        PollNext();
    }

    /// <inheritdoc />
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ChangesRead read:
                OnRead(read);
                break;
            case ContinueWatch:
                OnContinue();
                break;
            case RaftFailure failure:
                OnFailure(failure);
                break;
            case Tick.Poll:
                PollNext();
                break;
            case Tick.AckTimeout:
                End(WatchEnded.BySlowSubscriber(_nextUndelivered, settings.WatchAckTimeout));
                break;
            case StopWatching or Terminated:
                Context.Stop(Self);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void PollNext() => Context.Parent.Tell(_cursor.NextRequest(settings.WatchWait), Self);

    private void OnFailure(RaftFailure failure)
    {
        if (_cursor.OnFailure(failure) is { } final)
        {
            End(WatchEnded.ByFailure(_cursor.Next, final));
        }
        else
        {
            Timers.StartSingleTimer(Tick.Poll, Tick.Poll, settings.MinBackoff);
        }
    }

    private void OnRead(ChangesRead read)
    {
        _cursor.Advance(read);
        if (read.Changes.IsEmpty)
        {
            PollNext();
        }
        else if (_isAwaitingAck)
        {
            _buffered = read;
        }
        else
        {
            Deliver(read);
        }
    }

    private void OnContinue()
    {
        if (!_isAwaitingAck)
        {
            return;
        }

        _isAwaitingAck = false;
        Timers.Cancel(Tick.AckTimeout);
        if (_buffered is { } buffered)
        {
            _buffered = null;
            Deliver(buffered);
        }
    }

    private void Deliver(ChangesRead read)
    {
        _nextUndelivered = read.Next;
        _isAwaitingAck = true;
        Timers.StartSingleTimer(Tick.AckTimeout, Tick.AckTimeout, settings.WatchAckTimeout);
        watch.Subscriber.Tell(new KeysChanged(read.Changes, read.Next), Self);
        PollNext();
    }

    private void End(WatchEnded end)
    {
        if (_buffered is { } buffered && end.End != WatchEnd.TooSlow)
        {
            // Deliver the buffered changes before the final message, without waiting for an acknowledgement.
            watch.Subscriber.Tell(new KeysChanged(buffered.Changes, buffered.Next), Self);
        }

        watch.Subscriber.Tell(end, Self);
        Context.Stop(Self);
    }

    private enum Tick
    {
        Poll,
        AckTimeout,
    }
}
