using Raft.Actors.Settings;

namespace Raft.Actors.Watching;

/// <summary>
/// Serves <see cref="ReadChanges"/> requests from a server's change feed, at <c>/user/raft-{group}/changes</c>. Its only
/// state is the pending long polls, each of which times out. It therefore needs no remote death watch to clean up after a
/// client that has disconnected.
/// </summary>
internal sealed class ChangesActor(ChangeFeed feed, WatchSettings settings) : UntypedActor, IWithTimers
{
    /// <summary>The actor's name under the group's supervisor.</summary>
    public const string Name = "changes";

    // The same limit as for other messages that must not block the connection, and far below Akka.Remote's
    // maximum-frame-size.
    private const int MaxBytesPerAnswer = 64 * 1024;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    private readonly LinkedList<Waiting> _waiting = new();
    private readonly List<KeyChange> _taken = [];
    private bool _isArmed;
    private bool _asksForEnd;

    /// <inheritdoc />
    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(ChangeFeed feed, WatchSettings settings) =>
        Akka.Actor.Props.Create(() => new ChangesActor(feed, settings));

    /// <inheritdoc />
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ReadChanges read:
                OnRead(read, hasLeader: true);
                break;
            case ReadWithoutLeader leaderless:
                OnRead(leaderless.Read, hasLeader: false);
                break;
            case MoreChanges:
                OnMore();
                break;
            case ChangesRead end:
                _asksForEnd = false;
                RefuseBeyond(Math.Max(end.Next, feed.Last + 1));
                break;
            case RaftFailure:
                // The end of the log cannot be determined now. The next reader triggers another request.
                _asksForEnd = false;
                break;
            case Patience over:
                over.Place.List?.Remove(over.Place);
                over.Place.Value.Client.Tell(new ChangesRead(over.Place.Value.From, []), Self);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>Fails the pending reads, so that their clients retry on another server.</summary>
    protected override void PostStop()
    {
        foreach (var waiting in _waiting)
        {
            waiting.Client.Tell(new ShuttingDown(Outcome.NotDone), Self);
        }
    }

    private void OnRead(ReadChanges read, bool hasLeader)
    {
        if (read.From <= 0)
        {
            Sender.Tell(new InvalidRequest($"{read.From} is not a valid log index"), Self);
            return;
        }

        var waiting = new Waiting(Sender, read.Prefix) { From = read.From };
        if (TryAnswer(waiting, out var more))
        {
            return;
        }

        if (read.Wait <= TimeSpan.Zero)
        {
            Sender.Tell(new ChangesRead(waiting.From, []), Self);
        }
        else if (!hasLeader)
        {
            // An empty response would keep the watch silent for as long as this server is cut off or removed.
            Sender.Tell(new Unavailable("it has no leader, so it may be missing changes"), Self);
        }
        else if (_waiting.Count >= settings.MaxWaiting)
        {
            Sender.Tell(new Overloaded(_waiting.Count, RetryAfter), Self);
        }
        else
        {
            var place = _waiting.AddLast(waiting);
            var wait = read.Wait < ReadChanges.MaxWait ? read.Wait : ReadChanges.MaxWait;
            Timers.StartSingleTimer(waiting, new Patience(place), wait);
            Arm(more);
            if (waiting.From > feed.Last + 1 && !_asksForEnd)
            {
                AskForEnd();
            }
        }
    }

    /// <summary>
    /// Requests the end of the group's log. The response applies only to reads that are already pending, because the log may
    /// have grown before a later read arrives.
    /// </summary>
    private void AskForEnd()
    {
        _asksForEnd = true;
        foreach (var waiting in _waiting)
        {
            waiting.CameBeforeQuestion = true;
        }

        Context.Parent.Tell(new ReadChanges(0, default));
    }

    /// <summary>
    /// Fails pending reads that start beyond the end of the group's log. Their index refers to a previous log: the group was
    /// lost and bootstrapped again, so they would miss every change until the new log reaches that index. A server that
    /// merely lags behind the leader does not cause this.
    /// </summary>
    private void RefuseBeyond(long end)
    {
        for (var place = _waiting.First; place is not null;)
        {
            var next = place.Next;
            if (place.Value.CameBeforeQuestion && place.Value.From > end)
            {
                Timers.Cancel(place.Value);
                _waiting.Remove(place);
                place.Value.Client.Tell(new ChangesForgotten(feed.Last), Self);
            }

            place = next;
        }

        if (_waiting.Any(waiting => waiting.From > end))
        {
            AskForEnd();
        }
    }

    private void OnMore()
    {
        _isArmed = false;
        for (var place = _waiting.First; place is not null;)
        {
            var next = place.Next;
            if (TryAnswer(place.Value, out var more))
            {
                Timers.Cancel(place.Value);
                _waiting.Remove(place);
            }
            else
            {
                // Subscribing to the first task is enough, because it is also the first to complete.
                Arm(more);
            }

            place = next;
        }
    }

    private bool TryAnswer(Waiting waiting, out Task more)
    {
        _taken.Clear();
        do
        {
            var state = feed.Take(waiting.From, waiting.Prefix.Span, MaxBytesPerAnswer, _taken, out more, out var next);
            if (state == FeedState.Forgotten)
            {
                waiting.Client.Tell(new ChangesForgotten(feed.Forgotten), Self);
                return true;
            }

            waiting.From = next;
        }
        while (_taken.Count == 0 && more.IsCompleted);

        if (_taken.Count > 0)
        {
            waiting.Client.Tell(new ChangesRead(waiting.From, [.. _taken]), Self);
        }

        return _taken.Count > 0;
    }

    /// <summary>
    /// Subscribes once to the feed, so that this actor receives <see cref="MoreChanges"/> when the feed grows.
    /// </summary>
    private void Arm(Task more)
    {
        if (!_isArmed)
        {
            _isArmed = true;
            var self = Self;
            feed.WhenMore(more, () => self.Tell(MoreChanges.Instance, ActorRefs.NoSender));
        }
    }

    private sealed class Waiting(IActorRef client, ReadOnlyMemory<byte> prefix)
    {
        public IActorRef Client => client;

        public ReadOnlyMemory<byte> Prefix => prefix;

        public long From { get; set; }

        public bool CameBeforeQuestion { get; set; }
    }

    private sealed record MoreChanges
    {
        public static readonly MoreChanges Instance = new();
    }

    private sealed record Patience(LinkedListNode<Waiting> Place);
}

/// <summary>A request for changes that arrived while the server had no known leader.</summary>
internal sealed record ReadWithoutLeader(ReadChanges Read) : INoSerializationVerificationNeeded;
