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
    private long _told = watch.From;
    private bool _isUnanswered;
    private ChangesRead? _held;

    /// <inheritdoc />
    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Returns the reason why a watch cannot start, or null if it can.</summary>
    /// <param name="watch">The request.</param>
    /// <param name="others">The number of watches that the client already has.</param>
    /// <param name="settings">The client's settings.</param>
    public static string? WhyNot(Watch watch, int others, RaftClientSettings settings) => watch switch
    {
        { Subscriber: IActorRefScope { IsLocal: false } } => $"{watch.Subscriber.Path} is in another process",
        { From: < 0 } => $"{watch.From} is not a valid log index",
        _ when others >= settings.MaxWatches =>
            $"the client already has {settings.MaxWatches} watches ({nameof(settings.MaxWatches)})",
        _ => null,
    };

    /// <inheritdoc />
    protected override void PreStart()
    {
        Context.Watch(watch.Subscriber);
        watch.Subscriber.Tell(new WatchStarted(), Self);
        AskNext();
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
            case Tick.Ask:
                AskNext();
                break;
            case Tick.Patience:
                var silence = $"the subscriber has not sent ContinueWatch for {settings.WatchPatience.TotalSeconds:0.#} s";
                End(new WatchEnded(_told, WatchEnd.TooSlow, silence));
                break;
            case StopWatching or Terminated:
                Context.Stop(Self);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void AskNext() => Context.Parent.Tell(_cursor.NextRequest(settings.WatchWait), Self);

    private void OnFailure(RaftFailure failure)
    {
        switch (_cursor.OnFailure(failure))
        {
            case null:
                Timers.StartSingleTimer(Tick.Ask, Tick.Ask, settings.MinBackoff);
                break;
            case ChangesForgotten forgotten:
                End(new WatchEnded(_cursor.Next, WatchEnd.Forgotten, forgotten.Message) { Forgotten = forgotten.Forgotten });
                break;
            case DeadlinePassed late:
                End(new WatchEnded(_cursor.Next, WatchEnd.TimedOut, late.Reason));
                break;
            case var refusal:
                End(new WatchEnded(_cursor.Next, WatchEnd.Refused, (refusal as InvalidRequest)?.Reason ?? refusal.Message));
                break;
        }
    }

    private void OnRead(ChangesRead read)
    {
        _cursor.Advance(read);
        if (read.Changes.IsEmpty)
        {
            AskNext();
        }
        else if (_isUnanswered)
        {
            _held = read;
        }
        else
        {
            Hand(read);
        }
    }

    private void OnContinue()
    {
        if (!_isUnanswered)
        {
            return;
        }

        _isUnanswered = false;
        Timers.Cancel(Tick.Patience);
        if (_held is { } held)
        {
            _held = null;
            Hand(held);
        }
    }

    private void Hand(ChangesRead read)
    {
        _told = read.Next;
        _isUnanswered = true;
        Timers.StartSingleTimer(Tick.Patience, Tick.Patience, settings.WatchPatience);
        watch.Subscriber.Tell(new KeysChanged(read.Changes, read.Next), Self);
        AskNext();
    }

    private void End(WatchEnded end)
    {
        if (_held is { } held && end.End != WatchEnd.TooSlow)
        {
            // Deliver the buffered changes before the final message, without waiting for an acknowledgement.
            watch.Subscriber.Tell(new KeysChanged(held.Changes, held.Next), Self);
        }

        watch.Subscriber.Tell(end, Self);
        Context.Stop(Self);
    }

    private enum Tick
    {
        Ask,
        Patience,
    }
}
