using Raft.Actors.Settings;

namespace Raft.Actors.Watching;

/// <summary>
/// Answers <see cref="ReadChanges"/> of an index from a server's feed, at <c>/user/raft-{group}/changes</c>. It keeps only the
/// questions that wait for a change, each for a bounded time. It watches no remote actor, and a watcher that has gone is
/// forgotten by itself.
/// </summary>
internal sealed class ChangesActor(ChangeFeed feed, WatchSettings settings) : UntypedActor, IWithTimers
{
    /// <summary>Its name below the supervisor.</summary>
    public const string Name = "changes";

    // As large as other messages that must not hold up the connection; and far below Akka.Remote's maximum-frame-size.
    private const int MaxBytesPerAnswer = 64 * 1024;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    private readonly LinkedList<Waiting> _waiting = new();
    private readonly List<KeyChange> _taken = [];
    private bool _isArmed;
    private bool _asksForEnd;

    /// <inheritdoc />
    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>The props of one.</summary>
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
                // Nobody knows now where the log ends. The next reader asks again.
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

    /// <summary>The waiting clients ask another server.</summary>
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
            Sender.Tell(new InvalidRequest($"{read.From} is no log index"), Self);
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

    /// <summary>The answer says nothing about a reader that comes later: the log may have grown by then.</summary>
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
    /// A watcher that waits beyond the end of the group's log knows a log that is no more: the group was lost and has begun anew.
    /// It would miss all changes until that place is reached. A server that is behind the others is another matter.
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
                // The first that is seen is the one that completes first.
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

    /// <summary>Has this actor told, once, when the feed has more.</summary>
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

/// <summary>A request for changes that has arrived while the server knows no leader.</summary>
internal sealed record ReadWithoutLeader(ReadChanges Read) : INoSerializationVerificationNeeded;
